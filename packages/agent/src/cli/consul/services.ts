// SPDX-License-Identifier: MPL-2.0
// `consul services …`

import { UsageError } from '#base';
import { attempting } from '../failure.ts';
import { type ConsulCall, consulCommand } from './api.ts';

interface Service {
  readonly ID?: string;
  readonly Name?: string;
}

/** Reads service definitions from configuration files, in the HTTP API's format. */
async function servicesIn({ context, args }: ConsulCall): Promise<readonly Service[]> {
  const { readConsulServices } = await import('#consul');
  const texts = await Promise.all(args.map(async (name) => ({ name, text: await context.readInput(name) })));
  return texts.flatMap((file) => readConsulServices(file));
}

const pairsOf = (items: readonly string[], flag: string): Record<string, string> =>
  Object.fromEntries(
    items.map((item) => {
      const at = item.indexOf('=');
      if (at < 1) throw new UsageError(`-${flag} takes key=value: ${item}`);
      return [item.slice(0, at), item.slice(at + 1)];
    }),
  );

function tagged(items: readonly string[]): Record<string, { Address: string; Port: number }> {
  return Object.fromEntries(
    Object.entries(pairsOf(items, 'tagged-address')).map(([tag, text]) => {
      const match = /^(.*):(\d+)$/.exec(text);
      return [tag, { Address: match?.[1] ?? text, Port: Number(match?.[2] ?? 0) }];
    }),
  );
}

/** The `serai consul services register` command. */
export const register = consulCommand({
  usage: 'services register [options] [file …]',
  help: 'Registers services with the agent, from configuration files or from flags.',
  flags: {
    name: { kind: 'text', hint: 'name', help: 'Name of the service.' },
    id: { kind: 'text', hint: 'id', help: 'ID of this instance. Default: the name.' },
    address: { kind: 'text', hint: 'address', help: 'Its address. Default: that of the node.' },
    port: { kind: 'int', help: 'Its port.' },
    tag: { kind: 'list', hint: 'tag', help: 'A tag.' },
    meta: { kind: 'list', hint: 'key=value', help: 'Metadata.' },
    'tagged-address': {
      kind: 'list',
      hint: 'tag=address',
      help: 'An additional address, such as lan=10.0.0.7:80.',
    },
    kind: { kind: 'text', hint: 'kind', help: 'Kind of service, such as connect-proxy.' },
  },
  run: async (call) => {
    const { api, flags, args, print } = call;
    const named = flags.text('name') !== '';
    if (named === args.length > 0)
      throw new UsageError('Service registration requires either -name or files, and not both');
    const unused = (['id', 'address', 'port', 'tag', 'meta', 'tagged-address', 'kind'] as const).find(
      (name) => flags.has(name),
    );
    if (!named && unused) throw new UsageError(`-${unused} needs -name: with files, set it there`);
    const described = {
      Name: flags.text('name'),
      ID: flags.text('id') || flags.text('name'),
      Address: flags.text('address'),
      Port: flags.int('port'),
      Tags: flags.list('tag'),
      Meta: pairsOf(flags.list('meta'), 'meta'),
      ...(flags.has('tagged-address') ? { TaggedAddresses: tagged(flags.list('tagged-address')) } : {}),
      ...(flags.has('kind') ? { Kind: flags.text('kind') } : {}),
    };
    for (const service of named ? [described] : await servicesIn(call)) {
      const what = `Error registering service ${JSON.stringify(service.Name)}`;
      await attempting(what, api.put('agent/service/register', { body: service }));
      print(`Registered service: ${service.Name}`);
    }
    return 0;
  },
});

/** The `serai consul services deregister` command. */
export const deregister = consulCommand({
  usage: 'services deregister [options] [file …]',
  help: 'Removes services from the agent where they were registered.',
  flags: { id: { kind: 'text', hint: 'id', help: 'ID of the instance, instead of files.' } },
  run: async (call) => {
    const { api, flags, args, print } = call;
    const id = flags.text('id');
    if ((id !== '') === args.length > 0)
      throw new UsageError('Service deregistration requires either -id or files, and not both');
    for (const service of id === '' ? await servicesIn(call) : [{ ID: id, Name: id }]) {
      const ID = service.ID || service.Name || '';
      const what = `Error deregistering service ${JSON.stringify(ID)}`;
      await attempting(what, api.put(`agent/service/deregister/${encodeURIComponent(ID)}`));
      print(`Deregistered service: ${ID}`);
    }
    return 0;
  },
});
