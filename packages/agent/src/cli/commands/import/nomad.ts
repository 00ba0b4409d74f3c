// SPDX-License-Identifier: MPL-2.0

import { resolve } from 'node:path';
import { ApiClient } from '@serai/api';
import type { CommandContext } from '../../command.ts';
import { type Command, UsageError } from '../../command.ts';
import { exactArgs } from '../../common-flags.ts';
import { nodeTransport } from '../../connection/api.ts';
import { type ApiSettings, apiFlags, apiSettings } from '../../connection/settings.ts';
import { type Flags, parseFlags } from '../../flags.ts';
import { waitFlagMs } from '../../wait-flag.ts';

export const command: Command = {
  usage: 'import nomad -address=<old cluster> [options]',
  help: `
Takes a live cluster of Nomad 1.4 to 1.6 over, without stopping one task: jobs, allocations, variables, ACLs with their tokens, and the
clients, which turn from their old servers to these. -address, -token and the TLS flags are for the old cluster; the new servers are
those that other commands go to, or -to.

Checks come first, and -check ends after them. Each step says what it does and how to go back. When it is interrupted, run it again; -undo takes
back what was done.`,
  flags: {
    check: { kind: 'bool', help: 'Look at both sides, say what would happen, and change nothing.' },
    undo: { kind: 'bool', help: 'Take an import back, as far as it had come.' },
    to: {
      kind: 'text',
      hint: 'addr',
      help: 'Address of a new server. Default: the cluster that "serai up" saved, else http://127.0.0.1:4646.',
    },
    'to-token': {
      kind: 'text',
      hint: 'token',
      help: 'Management token there. Default: that of the saved cluster.',
    },
    'to-ca-cert': { kind: 'text', hint: 'path', help: 'PEM file with the CA of its certificate.' },
    keystore: {
      kind: 'text',
      hint: 'path',
      help: 'Directory server/keystore of an old server: identities that tasks have stay valid.',
    },
    'by-hand': {
      kind: 'bool',
      help: 'Go on although clients can not be told where the new servers are: you will.',
    },
    journal: {
      kind: 'text',
      hint: 'path',
      default: 'serai-import.json',
      help: 'File that remembers how far it has come.',
    },
    wait: { kind: 'text', default: '2m', help: 'How long a client may take until the new servers hear it.' },
  },
  usesApi: true,
  run: async (context, flags, args) => {
    exactArgs(args, 0, '');
    const settings = apiSettings(flags, context.env);
    if (settings.anyServer) throw new UsageError('name an agent of the old cluster with -address');
    const own = ownSettings(context, flags);
    if (own.address === settings.address)
      throw new UsageError(`both are ${own.address}: name a new server with -to`);
    const { Journal, Move, checksOf, newCluster, oldCluster, reachOf, readKeystore, undo } = await import(
      '#migrate'
    );
    const say = (line: string): void => context.ui.output(line);
    const journal = await Journal.open(resolve(context.cwd, flags.text('journal')), settings.address);
    const to = await newCluster(clientOf(own, context));
    const rootKeys = flags.has('keystore')
      ? await readKeystore(resolve(context.cwd, flags.text('keystore')))
      : [];
    const old = await oldCluster(clientOf(settings), {
      rootKeys,
      clientAt: (address) => clientOf({ ...settings, address, anyServer: false }),
    });
    if (flags.bool('undo')) {
      await undo({ old, own: to, journal, say });
      return 0;
    }
    const reach = await reachOf(old);
    const byHand = flags.bool('by-hand');
    const findings = checksOf(old.facts, to.facts, reach, { byHand, hasRootKeys: rootKeys.length > 0 });
    const options = {
      findings,
      reach,
      checkOnly: flags.bool('check'),
      waitMs: waitFlagMs(flags.text('wait')),
      snapshotPath: `${journal.path.replace(/\.json$/, '')}.snap`,
    };
    const { clock, signal } = context;
    return (await new Move(options, { old, own: to, journal, clock, signal, say }).run()) ? 0 : 1;
  },
};

/** Where the new servers are: what is set for the old cluster says nothing about them. */
function ownSettings(context: CommandContext, flags: Flags): ApiSettings {
  const env = Object.fromEntries(Object.entries(context.env).filter(([name]) => !name.startsWith('NOMAD_')));
  const given = [
    ['to', 'address'],
    ['to-token', 'token'],
    ['to-ca-cert', 'ca-cert'],
  ].flatMap(([from = '', name]) => (flags.has(from) ? [`-${name}=${flags.text(from)}`] : []));
  return apiSettings(parseFlags(apiFlags, given).flags, env);
}

const clientOf = (settings: ApiSettings, context?: CommandContext): ApiClient =>
  new ApiClient({ token: settings.token, region: '' }, { transport: nodeTransport(settings, context).send });
