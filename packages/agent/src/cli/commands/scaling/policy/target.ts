// SPDX-License-Identifier: MPL-2.0
// Formats the target of a scaling policy.

/** Formats a scaling policy's target on one line, such as `Group:web,Job:shop,Namespace:default`. */
export function scalingTargetText(target: Readonly<Record<string, string>> | null): string {
  return Object.entries(target ?? {})
    .map(([key, value]) => `${key}:${value}`)
    .sort()
    .join(',');
}
