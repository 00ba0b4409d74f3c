// SPDX-License-Identifier: MPL-2.0
// The sprig library, whose functions templates call with the prefix `sprig_`.

import { defineFunction, prefixed, variadic } from '../values/arguments.ts';
import type { FunctionTable } from '../values/value.ts';
import { collectionFunctions } from './collections.ts';
import { dateFunctions } from './dates.ts';
import { defaultFunctions } from './defaults.ts';
import { formatFunctions } from './formats.ts';
import { numberFunctions } from './numbers.ts';
import { type RandomBytes, secretFunctions } from './secrets.ts';
import { textFunctions } from './strings.ts';
import { urlFunctions } from './urls.ts';
import { versionFunctions } from './versions.ts';

/** Functions that are disabled because they expose the agent's host or are too expensive, with the error to report. */
const refused: Readonly<Record<string, string>> = {
  ...Object.fromEntries(
    ['env', 'expandenv'].map((name) => [name, 'tasks cannot read the environment of the agent: use env']),
  ),
  getHostByName: 'templates cannot resolve host names: use nomadService, or resolve the name in the task',
  ...Object.fromEntries(
    [
      'genPrivateKey',
      'genCA',
      'genCAWithKey',
      'genSelfSignedCert',
      'genSelfSignedCertWithKey',
      'genSignedCert',
      'genSignedCertWithKey',
      'buildCustomCert',
      'derivePassword',
    ].map((name) => [name, 'templates cannot generate keys or certificates: use pkiCert, or a variable']),
  ),
};

/** The `sprig_…` template functions whose results depend only on their arguments. */
export const fixedSprigFunctions = prefixed('sprig_', {
  ...textFunctions,
  ...numberFunctions,
  ...collectionFunctions,
  ...defaultFunctions,
  ...formatFunctions,
  ...urlFunctions,
  ...versionFunctions,
  ...Object.fromEntries(
    Object.entries(refused).map(([name, reason]) => [
      name,
      defineFunction([0, variadic], () => {
        throw new Error(reason);
      }),
    ]),
  ),
});

/** Returns the `sprig_…` template functions that depend on a rendering's time or random bytes. */
export const sprigFunctions = (of: {
  readonly now: bigint;
  readonly nextBytes: RandomBytes;
}): FunctionTable => prefixed('sprig_', { ...dateFunctions(of.now), ...secretFunctions(of.nextBytes) });
