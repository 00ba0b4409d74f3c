// SPDX-License-Identifier: MPL-2.0
import type { Cascade } from '#state';
import type { AccessGuard } from '../authz/guard.ts';
import type { CoreContext } from './context.ts';

/** Returns the settings of a cascading deletion if a request asks for one. */
export const cascadeOf = (
  { clock }: Pick<CoreContext, 'clock'>,
  args: { readonly Cascade?: boolean },
  { caller }: Pick<AccessGuard, 'caller'>,
): Cascade | undefined => (args.Cascade ? { nowMs: clock.nowMs(), spared: caller.id } : undefined);

/** A request for a cascading deletion. */
export interface CascadeCall {
  readonly cascade: Cascade;
  readonly by: AccessGuard['caller'];
  readonly signal: AbortSignal;
}
