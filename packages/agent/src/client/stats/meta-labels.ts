// SPDX-License-Identifier: MPL-2.0
// Turns a task's `meta` into metric labels (`telemetry.include_alloc_metadata_in_metrics`).

import type { Labels } from '#base';

/** Maximum number of labels that a task's metrics get from its `meta`. Further keys are left out. */
const maxMetaLabels = 32;
/** Maximum length in characters of a metric label's name or value from `meta`. Longer entries are left out. */
const maxMetaLabelLength = 256;

/** Labels that the agent sets, which a job must not be able to forge. */
const reserved =
  /^(__.*|host|job|namespace|parent_id|dispatch_id|periodic_id|task|task_group|alloc_id|quantile|le)$/;

/** Returns the metric labels for the allowed keys of a task's `meta`, or for all keys if none is listed. */
export function metaLabels(meta: Readonly<Record<string, string>>, allowed: readonly string[]): Labels {
  const labels = Object.entries(meta)
    .filter(([key, value]) => Math.max(key.length, value.length) <= maxMetaLabelLength)
    .filter(([key]) => allowed.length === 0 || allowed.includes(key))
    .map(([key, value]) => [key.replace(/\W|^\d|^$/g, '_'), value] as const)
    .filter(([name]) => !reserved.test(name));
  return Object.fromEntries(labels.slice(0, maxMetaLabels));
}
