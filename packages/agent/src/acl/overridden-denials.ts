// SPDX-License-Identifier: MPL-2.0
// Finds denials of variables that a rule for a closer namespace pattern overrides, as it does in Nomad.

import { compileAcl } from './compile/compile-acl.ts';
import { Pattern } from './pattern.ts';
import type { ParsedPolicy } from './policy.ts';

/** Maximum number of denials, and of other variable rules, that are compared. Further ones get no warning. */
const maxComparedRules = 50;

/** Returns a warning for each denial of variables that, with all these policies, has no effect in a namespace that it matches. */
export function overriddenDenials(policies: readonly ParsedPolicy[]): string[] {
  const rules = policies.flatMap((policy) =>
    policy.rules.filter(({ on }) => on === 'variable').map((rule) => ({ ...rule, source: policy.name })),
  );
  const denials = rules.filter(({ grants }) => grants.has('deny')).slice(0, maxComparedRules);
  if (denials.length === 0) return [];
  const others = rules.filter(({ grants }) => !grants.has('deny')).slice(0, maxComparedRules);
  const acl = compileAcl(policies);
  const example = (pattern: string): string => pattern.replaceAll('*', 'x');
  return denials.flatMap(({ name, path, line, source }) => {
    const winner = others.find(
      (other) =>
        other.name !== name &&
        new Pattern(name).matches(example(other.name)) &&
        (['read', 'write'] as const).some((capability) =>
          acl.allows({ on: 'variable', namespace: example(other.name), path: example(path), capability }),
        ),
    );
    return winner
      ? `policy ${JSON.stringify(source)}, line ${line}: the denial of ${JSON.stringify(path)} has no effect in namespace ${JSON.stringify(winner.name)}, whose own rules are closer: repeat it there`
      : [];
  });
}
