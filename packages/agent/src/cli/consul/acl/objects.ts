// SPDX-License-Identifier: MPL-2.0
// The objects of Consul's /v1/acl API, and how commands resolve them from flags.

import { bool, list, opt, ptr, type Static, str, struct } from '@serai/api';
import type { FlagSpec, FlagSpecs, Flags } from '../../flags.ts';
import type { ConsulApi } from '../api.ts';
import { ConsulIndexes } from '../format.ts';

/** A reference to a Consul ACL policy or role, by ID or name. */
export const AclLink = struct('AclLink', { ID: opt(str), Name: opt(str) });
export type AclLink = Static<typeof AclLink>;
/** A Consul ACL service identity, which lets a token register one service and discover others. */
export const ServiceIdentity = struct('ServiceIdentity', { ServiceName: str, Datacenters: opt(list(str)) });
export type ServiceIdentity = Static<typeof ServiceIdentity>;
/** A Consul ACL node identity, which lets a token register one node. */
export const NodeIdentity = struct('NodeIdentity', { NodeName: str, Datacenter: str });
export type NodeIdentity = Static<typeof NodeIdentity>;

/** The policies and identities attached to a Consul ACL token or role. */
export const Grants = struct('Grants', {
  Policies: opt(list(AclLink)),
  ServiceIdentities: opt(list(ServiceIdentity)),
  NodeIdentities: opt(list(NodeIdentity)),
});
export type Grants = Static<typeof Grants>;

/** A Consul ACL token as the HTTP API returns it. */
export const Token = struct('Token', {
  ...Grants.fields,
  ...ConsulIndexes.fields,
  AccessorID: str,
  SecretID: opt(str),
  Description: str,
  Roles: opt(list(AclLink)),
  Local: bool,
  AuthMethod: opt(str),
  CreateTime: str,
  ExpirationTime: opt(ptr(str)),
});
export type Token = Static<typeof Token>;
/** A Consul ACL role as the HTTP API returns it. */
export const Role = struct('Role', {
  ...Grants.fields,
  ...ConsulIndexes.fields,
  ID: str,
  Name: str,
  Description: str,
});
export type Role = Static<typeof Role>;
/** A Consul ACL policy as the HTTP API returns it. */
export const Policy = struct('Policy', {
  ...ConsulIndexes.fields,
  ID: str,
  Name: str,
  Description: str,
  Datacenters: opt(list(str)),
  Rules: str,
});
export type Policy = Static<typeof Policy>;

const many = (hint: string, help: string): FlagSpec => ({ kind: 'list', hint, help });

/**
 * The flags of the `consul acl` commands that attach policies, service identities and node identities to a token or
 * role.
 */
export const grantFlags = {
  'policy-id': many('id', 'ID or ID prefix of a policy to attach.'),
  'policy-name': many('name', 'Name of a policy to attach.'),
  'service-identity': many(
    'name[:dc,…]',
    'Service identity to attach, for all datacenters or those listed. It may register the service and discover others.',
  ),
  'node-identity': many('name:dc', 'Node identity to attach. It may register the node.'),
} satisfies FlagSpecs;
/** The `-role-id` and `-role-name` flags, which attach Consul ACL roles to a token. */
export const roleFlags = {
  'role-id': many('id', 'ID or ID prefix of a role to attach.'),
  'role-name': many('name', 'Name of a role to attach.'),
} satisfies FlagSpecs;

/**
 * Resolves the Consul ACL policies, roles and identities that a `consul acl` command's flags name, and adds them to
 * those in `before`.
 */
export async function grantsOf(
  api: ConsulApi,
  flags: Flags<'node-identity' | 'service-identity'>,
  before: Grants & { readonly Roles?: Token['Roles'] } = {},
): Promise<Grants & { readonly Roles: readonly AclLink[] }> {
  const links = async (kind: 'policy' | 'role', kept: readonly AclLink[]): Promise<readonly AclLink[]> => {
    const byId = `${kind}-id`;
    const byName = `${kind}-name`;
    if (!flags.declares(byId) || !flags.declares(byName)) return kept;
    const ids = await Promise.all(flags.list(byId).map((id) => idByPrefix(api, kind, id)));
    const named = [...ids.map((ID) => ({ ID })), ...flags.list(byName).map((Name) => ({ Name }))];
    const isNew = (link: AclLink): boolean =>
      !kept.some(({ ID, Name }) => (link.ID === undefined ? Name === link.Name : ID === link.ID));
    return [...kept, ...named.filter(isNew)];
  };
  const NodeIdentities = [...(before.NodeIdentities ?? []), ...flags.list('node-identity').map(nodeIdentity)];
  return {
    Policies: await links('policy', before.Policies ?? []),
    Roles: await links('role', before.Roles ?? []),
    ServiceIdentities: [
      ...(before.ServiceIdentities ?? []),
      ...flags.list('service-identity').map(serviceIdentity),
    ],
    // Older Consul versions reject this field.
    ...(NodeIdentities.length > 0 ? { NodeIdentities } : {}),
  };
}

function serviceIdentity(text: string): ServiceIdentity {
  const [ServiceName = '', datacenters] = text.split(':');
  if (ServiceName === '' || datacenters === '')
    throw new Error(`Malformed -service-identity argument: ${JSON.stringify(text)}`);
  return { ServiceName, ...(datacenters === undefined ? {} : { Datacenters: datacenters.split(',') }) };
}

function nodeIdentity(text: string): NodeIdentity {
  const [NodeName = '', Datacenter = '', ...rest] = text.split(':');
  if (NodeName === '' || Datacenter === '' || rest.length > 0)
    throw new Error(`Malformed -node-identity argument: ${JSON.stringify(text)}. Write name:datacenter.`);
  return { NodeName, Datacenter };
}

const lists = {
  policy: 'acl/policies',
  role: 'acl/roles',
  token: 'acl/tokens',
  'binding-rule': 'acl/binding-rules',
};
type Kind = keyof typeof lists;
const fullId = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i;

/** Resolves an ID prefix to the full ID of a Consul ACL object. @throws Error if none or several match */
export async function idByPrefix(api: ConsulApi, kind: Kind, id: string): Promise<string> {
  if (fullId.test(id)) return id;
  if (id === '') throw new Error('Cannot find an empty ID');
  const all =
    (await api.read(list(struct('Response', { ID: opt(str), AccessorID: opt(str) })), lists[kind])) ?? [];
  const found = all.map((each) => each.AccessorID ?? each.ID ?? '').filter((each) => each.startsWith(id));
  if (found.length === 1) return found[0] ?? '';
  const what = `${kind} ID`;
  throw new Error(
    found.length === 0
      ? `No such ${what} with prefix: ${id}`
      : `More than one ${what} has the prefix ${id}: use a longer prefix`,
  );
}

async function idByName(api: ConsulApi, kind: 'policy' | 'role', name: string): Promise<string> {
  const all = (await api.read(list(Role), lists[kind])) ?? [];
  const found = all.find(({ Name }) => Name === name);
  if (!found) throw new Error(`No such ${kind} with name ${name}`);
  return found.ID;
}

/** Resolves the -id or -name flag to the ID of a Consul ACL policy or role. */
export async function idFromFlags(
  api: ConsulApi,
  kind: 'policy' | 'role',
  flags: Flags<'id' | 'name'>,
): Promise<string> {
  const id = flags.text('id');
  const name = flags.text('name');
  if (id === '' && name === '') throw new Error(`Must specify either the -id or -name parameters`);
  return id === '' ? await idByName(api, kind, name) : await idByPrefix(api, kind, id);
}
