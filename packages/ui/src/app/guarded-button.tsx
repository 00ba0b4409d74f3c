// SPDX-License-Identifier: MPL-2.0
// A button that depends on an ACL permission.

import type { ComponentProps, JSX } from 'preact';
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
