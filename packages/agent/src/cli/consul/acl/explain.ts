// SPDX-License-Identifier: MPL-2.0
// `consul acl explain`, which Consul does not have.

import { bool, float, list, opt, type Static, str, struct } from '@serai/api';
import { UsageError } from '#base';
import { attempting } from '../../failure.ts';
import { formatJson } from '../../output/format.ts';
import { formatKeyValue } from '../../output/ui.ts';
import { type ConsulCall, consulCommand } from '../api.ts';
import { idByPrefix } from './objects.ts';

const Explanation = struct('Explanation', {
  Allowed: bool,
  Level: str,
  AccessorID: str,
  Description: str,
  Policies: list(struct('Policies', { Name: str })),
  /** The deciding rule, such as `key_prefix "app/"`, or '' if none matches. */
  Rule: str,
  Policy: str,
  Line: float,
  Remedy: str,
  Note: opt(str),
});
type Explanation = Static<typeof Explanation>;

/** The `serai consul acl explain` command. */
export const explain = consulCommand({
  usage: 'acl explain [options] <read|list|write> <resource> [name]',
  help: `
Explains whether a token may perform an action in the catalog, which policy rule decides, and what would allow it:

    consul acl explain write key traefik/acme
    consul acl explain -accessor 3b2c read service web
    consul acl explain read service 'web?ns=prod'
    consul acl explain write operator

By default it checks the command's own token (-token, CONSUL_HTTP_TOKEN). Checking another token with -accessor requires
acl = "read".

Exits with 0 when it is allowed, with 2 when it is not.`,
  flagsAnywhere: true,
  flags: {
    accessor: { kind: 'text', hint: 'id', help: 'Accessor ID or ID prefix of the token to check.' },
    json: { kind: 'bool', help: 'Output the result as JSON.' },
  },
  run: async (call) => {
    const { api, flags, args, print } = call;
    const [access = '', resource = '', name, ...rest] = args;
    if (resource === '' || rest.length > 0)
      throw new UsageError('Specify an access level and a resource, such as "write key traefik/acme"');
    const { namedResources } = await import('#consul');
    if (name === undefined && namedResources.some((each) => each === resource))
      throw new UsageError(`Specify which ${resource}: "${access} ${resource} <name>"`);
    const query = { access, resource, name, accessor: await accessorOf(call) };
    const found = await attempting(
      'Error explaining the permissions',
      api.read(Explanation, 'acl/explain', { query }),
    );
    print(flags.bool('json') ? formatJson(found) : explanationText(found));
    return found.Allowed ? 0 : 2;
  },
});

async function accessorOf({ api, flags }: ConsulCall<'accessor'>): Promise<string> {
  const given = flags.text('accessor');
  return given === ''
    ? ''
    : await attempting('Error determining token accessor', idByPrefix(api, 'token', given));
}

function explanationText(found: Explanation): string {
  const { Allowed, AccessorID, Description, Policies, Rule, Policy, Line, Remedy, Note } = found;
  const place = Line === 0 ? '' : ` (policy ${Policy}, line ${Line})`;
  const facts = formatKeyValue([
    ['Decision', Allowed ? 'allowed' : 'denied'],
    ['Token', Description === '' ? AccessorID : `${AccessorID} (${Description})`],
    ['Policies', (Policies ?? []).map(({ Name }) => Name).join(', ')],
    ['Rule', Rule === '' ? 'no rule matches: the default policy decides' : `${Rule}${place}`],
  ]);
  return [facts, Remedy && `A rule that would allow it:\n\n${Remedy}`, Note].filter(Boolean).join('\n\n');
}
