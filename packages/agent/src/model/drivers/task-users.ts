// SPDX-License-Identifier: MPL-2.0
// Which accounts of the host a client lets tasks run as. Clients enforce the policy and publish it as node attributes, so
// that servers can reject a job before it is placed. Pure.

type Strings = Readonly<Record<string, string>>;

/** The host accounts that a client allows and denies as a task's `user`. */
export interface UserPolicy {
  /** Values of a task's `user` that are allowed besides the default user; `*` allows all. */
  readonly allowed: readonly string[];
  /** Names and uids that are denied even if `allowed` matches. */
  readonly denied: readonly string[];
}

/**
 * The host account under which a task of an isolating driver, such as exec, runs if it sets no `user`. It owns no files
 * of the host.
 */
export const sandboxUser = 'nobody';

/** Capabilities that a task gets by running as root. Together, and most of them alone, they are as good as root. */
export const rootCapabilities: readonly string[] =
  'audit_write chown dac_override fowner fsetid kill mknod setfcap setgid setpcap setuid sys_chroot'.split(
    ' ',
  );

/**
 * Reads from a client's `options` which host accounts the tasks of one driver may run as. `isSandboxed`: the driver
 * confines tasks that run under an account of the host.
 */
export function userPolicy(
  options: Strings,
  { driver, isSandboxed }: { readonly driver: string; readonly isSandboxed: boolean },
): UserPolicy {
  const checked = options['user.checked_drivers'];
  if (!(checked === undefined ? isSandboxed : names(checked).includes(driver)))
    return { allowed: ['*'], denied: [] };
  const denied = names(options['user.denylist'] ?? options['user.blacklist'] ?? 'root,Administrator');
  // A task that may run as root can become any other user.
  const byDefault = denied.includes('root') ? '' : '*';
  return { allowed: isSandboxed ? names(options['user.allowlist'] ?? byDefault) : ['*'], denied };
}

/**
 * Returns the client option that keeps a task from running as `user`, or undefined if it may. `account` is what the
 * name resolves to on the client.
 */
export function optionDenyingUser(
  { allowed, denied }: UserPolicy,
  user: string,
  account?: { readonly name: string; readonly uid: number },
): 'user.denylist' | 'user.allowlist' | undefined {
  const aliases = account ? [user, account.name, String(account.uid)] : [user];
  if (aliases.includes('0')) aliases.push('root');
  if (aliases.some((name) => denied.includes(name))) return 'user.denylist';
  const isAllowed = ['', sandboxUser, '65534', ...allowed].includes(user) || allowed.includes('*');
  return isAllowed ? undefined : 'user.allowlist';
}

/** Returns the account in a container's `user:group`. Docker reads an empty name, and any spelling of the number 0, as root. */
export function containerAccount(user: string): string {
  const [name = ''] = user.split(':');
  return Number.isInteger(Number(name)) ? String(Number(name)) : name;
}

/** Whether a client's allowlist and denylist of task users let tasks run as root. */
export function allowsRoot(policy: UserPolicy): boolean {
  return optionDenyingUser(policy, 'root', { name: 'root', uid: 0 }) === undefined;
}

/** Returns the client configuration that would let tasks run as the host account `user`, for error messages. */
export function settingForUser(user: string): string {
  const option = ['root', '0'].includes(user)
    ? '"user.denylist" = "Administrator"'
    : `"user.allowlist" = ${JSON.stringify(user)}`;
  return `client { options = { ${option} } }`;
}

/** Returns the node attributes with which a client publishes the host accounts that a driver's tasks may run as. */
export function userAttributes(driver: string, { allowed, denied }: UserPolicy): Strings {
  return {
    [`driver.${driver}.users.allowed`]: [sandboxUser, ...allowed].join(','),
    [`driver.${driver}.users.denied`]: denied.join(','),
  };
}

/**
 * Reads from a node's attributes which host accounts a driver's tasks may run as. A client that publishes no such
 * policy decides when it starts the task.
 */
export function publishedUserPolicy(driver: string, attributes: Strings): UserPolicy {
  return {
    allowed: names(attributes[`driver.${driver}.users.allowed`] ?? '*'),
    denied: names(attributes[`driver.${driver}.users.denied`] ?? ''),
  };
}

function names(list: string): string[] {
  return list
    .split(',')
    .map((name) => name.trim())
    .filter((name) => name !== '');
}
