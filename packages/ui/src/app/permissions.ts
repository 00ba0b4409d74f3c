// SPDX-License-Identifier: MPL-2.0
// Checks the permissions of a page's buttons in one request. The server also returns the deciding rule.

import { routes } from '@serai/api';
import { useLive } from '../live/index.ts';
import { permissionStrings as strings } from '../strings/frame.ts';

/** Tells a web UI page which of the ACL actions it asked about are denied to the user's token, and why. */
export interface Permissions {
  /** Whether the first answer is yet to come. */
  readonly isPending: boolean;
  /** Explains why the action is denied. Undefined if it is allowed or not checked yet. */
  readonly deniedReason: (action: string) => string | undefined;
}

/**
 * Web UI hook that checks which actions the user's ACL token permits. The syntax is that of `acl explain`: `write on
 * node`, `job.register on namespace prod`.
 */
export function usePermissions(actions: readonly string[]): Permissions {
  const { value, first } = useLive(routes.aclExplain.may, { body: { Actions: actions } });
  return {
    isPending: first,
    deniedReason: (action) => {
      const answer = value?.Answers?.[actions.indexOf(action)];
      if (!answer || answer.Allowed) return undefined;
      const { Needed, Rule } = answer;
      return strings.denied(Needed, Rule ? `${Rule.Policy}: ${Rule.Block}` : '');
    },
  };
}

/** The capabilities of which a tab of an allocation or an app needs one. */
const tabNeeds: Readonly<Record<string, readonly string[]>> = {
  logs: ['read-logs', 'read-fs'],
  files: ['read-fs'],
  terminal: ['alloc-exec'],
};

/** Returns the keys and titles of those tabs of an allocation or an app that the token may use in its namespace. */
export function useUsableTabs(
  titles: Readonly<Record<string, string>>,
  namespace: string,
): [string, string][] {
  const needs = (key: string) =>
    tabNeeds[key]?.map((capability) => `${capability} on namespace ${namespace}`);
  const { deniedReason } = usePermissions(Object.keys(titles).flatMap((key) => needs(key) ?? []));
  return Object.entries(titles).filter(([key]) => !needs(key)?.every(deniedReason));
}
