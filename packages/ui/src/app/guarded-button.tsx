// SPDX-License-Identifier: MPL-2.0
// Buttons and other content that depend on an ACL permission.

import type { ComponentChildren, ComponentProps, JSX } from 'preact';
import { Button } from '../design/index.ts';
import { usePermissions } from './permissions.ts';

/**
 * A web UI button that is disabled, with an explanation, when the user's ACL token lacks `permission`, such as `write
 * on node`.
 */
export function GuardedButton({
  permission,
  disabledReason,
  ...button
}: ComponentProps<typeof Button> & { readonly permission: string }): JSX.Element {
  const missing = usePermissions([permission]).deniedReason(permission);
  return <Button {...button} disabledReason={disabledReason ?? missing} />;
}

/** Hides a link or a section if the user's ACL token has none of the permissions in `anyOf`. */
export function IfPermitted({
  anyOf,
  children,
}: {
  readonly anyOf: readonly string[];
  readonly children: ComponentChildren;
}): ComponentChildren {
  const { deniedReason, isPending } = usePermissions(anyOf);
  // The children's requests would be denials in the audit log.
  return isPending || anyOf.every(deniedReason) ? null : children;
}
