// SPDX-License-Identifier: MPL-2.0
// Links a node to the server that runs in the same agent.

import { type Node, serverAttribute } from '@serai/api';
import { isNomadNode } from '#model';
import { findCertSubject, type StateReader } from '#state';

/** A client in a server's agent uses the server's certificate, so one with its own cannot claim to be a server. */
const hasOwnCertificate = (state: StateReader, { ID }: Node): boolean =>
  Boolean(findCertSubject(state, 'client', ID)?.Serial);

/** Returns the ID of the server in a node's agent, or undefined if it has none. */
export function serverIdOf(state: StateReader, node: Node): string | undefined {
  const id = node.Attributes?.[serverAttribute];
  return id && !hasOwnCertificate(state, node) ? id : undefined;
}

/** Returns the node in a server's agent. Nomad's client on its machine is found by its name. */
export function nodeOfServer(
  state: StateReader,
  server: { readonly id: string; readonly name: string },
): Node | undefined {
  const nodes = [...state.nodes()].sort((a, b) => b.CreateIndex - a.CreateIndex);
  return (
    nodes.find((node) => serverIdOf(state, node) === server.id) ??
    nodes.find((node) => node.Name === server.name && isNomadNode(node) && !hasOwnCertificate(state, node))
  );
}
