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

/** Describes the artifacts and templates of a task that make it fail on a Serai client. */
export function startFailures({ Artifacts, Templates }: Task): string[] {
  const failures = (Templates ?? []).flatMap(({ DestPath, EmbeddedTmpl }) => {
    const name = unsupportedTemplateFunction(EmbeddedTmpl);
    return name === undefined
      ? []
      : `template ${quote(DestPath)} calls ${name}, which Serai clients refuse. Use env, pkiCert, nomadService or a variable instead`;
  });
  if (Artifacts?.some(({ GetterSource }) => isUnsupportedArtifact(GetterSource)))
    failures.push(
      'Serai clients cannot download artifacts from hg:: or gcs::. Use an archive over HTTPS, or s3::https://storage.googleapis.com/<bucket>/<key> with an HMAC key',
    );
  return failures;
}
