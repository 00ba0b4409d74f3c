// SPDX-License-Identifier: MPL-2.0
// docs/security/posture.md: every check of `serai audit posture`.

import { postureChecks, severities } from '../../packages/agent/src/posture/index.ts';
import { type Sections, table } from './page.ts';

/** Returns the generated table of posture checks. */
export function postureSections(): Sections {
  const sorted = postureChecks.toSorted(
    (a, b) => severities.indexOf(a.severity) - severities.indexOf(b.severity),
  );
  const rows = sorted.map(({ id, severity, title, why }) => [`\`${id}\``, severity, title, why]);
  return { checks: table(['Check', 'Severity', 'Passes when', 'Risk otherwise'], rows) };
}
