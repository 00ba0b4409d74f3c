// SPDX-License-Identifier: MPL-2.0
// Overriding soft-mandatory Sentinel policies in the dialogs that create a job version.

import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { usePermissions } from '../../app/index.ts';
import { Checkbox } from '../../design/index.ts';
import { actionStrings as strings } from '../../strings/objects.ts';

/** Returns the names of the soft-mandatory Sentinel policies that an API error reports as failed. */
export function failedSoftPolicies(error: unknown): string[] {
  const text = error instanceof Error ? error.message : '';
  return [...text.matchAll(/([\w-]+) : Result: false \(soft-mandatory/g)].map(([, name = '']) => name);
}

interface PolicyOverride {
  readonly isChecked: boolean;
  /** Handles a failed request: if a soft-mandatory policy rejected it, offers the override. Always throws. */
  readonly offer: (error: unknown) => never;
  /** Null until a soft-mandatory policy has failed. */
  readonly checkbox: JSX.Element | null;
}

/** Web UI hook with which a job dialog offers to override soft-mandatory Sentinel policies once one has failed. */
export function usePolicyOverride(namespace: string, hasFailed = false): PolicyOverride {
  const [isOffered, setOffered] = useState(hasFailed);
  const [isChecked, setChecked] = useState(false);
  const permission = `sentinel-override on namespace ${namespace}`;
  const denied = usePermissions([permission]).deniedReason(permission);
  return {
    isChecked,
    offer: (error) => {
      const policies = failedSoftPolicies(error);
      if (policies.length === 0) throw error;
      setOffered(true);
      throw new Error(strings.softPoliciesFailed(policies), { cause: error });
    },
    checkbox: isOffered ? (
      <div class="row">
        <Checkbox label={strings.override} checked={isChecked} onChange={setChecked} />
        {denied !== undefined && <span class="muted">{denied}</span>}
      </div>
    ) : null,
  };
}
