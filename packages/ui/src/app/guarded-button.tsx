// SPDX-License-Identifier: MPL-2.0
// A button that depends on an ACL permission.

import type { ComponentProps, JSX } from 'preact';
import { Button } from '../design/index.ts';
import { useMay } from './may.ts';

/** A button that is disabled, with an explanation, when the token lacks `right` (an action as in `useMay`). */
export function GuardedButton({
  right,
  refused,
  ...button
}: ComponentProps<typeof Button> & { readonly right: string }): JSX.Element {
  const missing = useMay([right]).refused(right);
  return <Button {...button} refused={refused ?? missing} />;
}
