// SPDX-License-Identifier: MPL-2.0
// Finds denials of variables that a rule for a closer namespace pattern overrides, as it does in Nomad.

import { compileAcl } from './compile/compile-acl.ts';
import { Pattern } from './pattern.ts';
import type { ParsedPolicy } from './policy.ts';

/** Maximum number of denials, and of other variable rules, that are compared. Further ones get no warning. */
const maxComparedRules = 50;

/** Returns a warning for each denial of variables that has no effect in a namespace that it matches. */
export function overriddenDenials(policy: ParsedPolicy): string[] {
  const rules = policy.rules.filter(({ on }) => on === 'variable');
  const denials = rules.filter(({ grants }) => grants.has('deny')).slice(0, maxComparedRules);
  if (denials.length === 0) return [];
  const others = rules.filter(({ grants }) => !grants.has('deny')).slice(0, maxComparedRules);
  const acl = compileAcl([policy]);
  const example = (pattern: string): string => pattern.replaceAll('*', 'x');
  return denials.flatMap(({ name, path, line }) => {
    const winner = others.find(
      (other) =>
        other.name !== name &&
        new Pattern(name).matches(example(other.name)) &&
        (['read', 'write'] as const).some((capability) =>
          acl.allows({ on: 'variable', namespace: example(other.name), path: example(path), capability }),
        ),
    );
    return winner
      ? `line ${line}: the denial of ${JSON.stringify(path)} has no effect in namespace ${JSON.stringify(winner.name)}, whose own rules are closer: repeat it there`
      : [];
  });
}
