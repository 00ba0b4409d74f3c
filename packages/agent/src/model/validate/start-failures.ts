// SPDX-License-Identifier: MPL-2.0
// What Nomad runs, but a Serai client refuses. Pure.

import type { Task } from '@serai/api';
import { quote } from './error-list.ts';

/** Whether an artifact's source is in Mercurial or Google Cloud Storage, which Serai clients can't download from. */
export const isUnsupportedArtifact = (source: string): boolean => /^((hg|gcs)::|gs:\/\/)/i.test(source);

/** Returns the first sprig function in a template that Serai clients refuse to run. */
export const unsupportedTemplateFunction = (template: string): string | undefined =>
  /\{\{[^{}]{0,500}?\b(sprig_(?:gen[A-Z]\w+|buildCustomCert|derivePassword|getHostByName|env|expandenv))\b/.exec(
    template,
  )?.[1];

/** Returns a warning for each template with a function that Serai clients refuse. It may be in a branch that never runs. */
export function templateFunctionWarnings({ Name, Templates }: Task): string[] {
  return (Templates ?? []).flatMap(({ DestPath, EmbeddedTmpl }) => {
    const name = unsupportedTemplateFunction(EmbeddedTmpl);
    return name === undefined
      ? []
      : `Task ${quote(Name)} will fail to start: template ${quote(DestPath)} calls ${name}, which Serai clients refuse. Use env, pkiCert, nomadService or a variable instead`;
  });
}

/** Returns an error if a task has an artifact that Serai clients can't download. */
export const unsupportedArtifacts = ({ Artifacts }: Task): string[] =>
  Artifacts?.some(({ GetterSource }) => isUnsupportedArtifact(GetterSource))
    ? [
        'Serai clients cannot download artifacts from hg:: or gcs::. Use an archive over HTTPS, or s3::https://storage.googleapis.com/<bucket>/<key> with an HMAC key',
      ]
    : [];
