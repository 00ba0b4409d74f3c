// SPDX-License-Identifier: MPL-2.0
// Admits one joining server at a time, so that each tests its connections to all that came before it.

import { zeroTime } from '@serai/api';
import { type CertSubjectRow, liveCertSubjects } from '#state';
import type { PkiContext } from './context.ts';

/** Time in milliseconds that an admitted server has to use its token. After it, the next one is admitted. */
const turnMs = 30_000;
/** Time in milliseconds that a server has to start once it has used its token. After it, the next one is admitted. */
const startMs = 60_000;

/**
 * The leader's record of whose turn it is to join. Once that server has used its token, its certificate holds the turn,
 * which so outlasts the restart of the first server.
 */
export class JoinTurns {
  readonly #context: PkiContext;
  #turn = { name: '', index: 0, untilMs: 0 };

  constructor(context: PkiContext) {
    this.#context = context;
  }

  /** Gives the turn to a server and returns '', or returns the name of the one that has it. */
  async take(name: string, signal: AbortSignal): Promise<string> {
    const { store, clock, options } = this.#context;
    const { index } = store;
    const recent = [...liveCertSubjects(store.snapshot(), clock.nowMs())].filter(
      ({ Role, Holder, Joined }) =>
        Role === 'server' && Holder !== options.serverId && clock.nowMs() - Date.parse(Joined) < startMs,
    );
    for (const server of recent)
      if (server.NodeName !== name && (await this.#isStarting(server, signal))) return server.NodeName;

    const turn = this.#turn;
    const isOver =
      clock.monotonicMs() >= turn.untilMs || recent.some(({ CreateIndex }) => CreateIndex > turn.index);
    if (!isOver && turn.name !== name) return turn.name;
    this.#turn = { name, index, untilMs: clock.monotonicMs() + turnMs };
    return '';
  }

  async #isStarting({ Holder, Revoked }: CertSubjectRow, signal: AbortSignal): Promise<boolean> {
    const { store, servers, serverReports } = this.#context;
    // Storing its CLI's token is the last step of a server's first start.
    if (Revoked !== zeroTime || store.snapshot().get('aclTokens', Holder)) return false;
    const peer = servers.livePeers.find(({ id }) => id === Holder);
    return peer ? !(await serverReports.query(peer, signal)) : !servers.left.some(({ id }) => id === Holder);
  }
}
