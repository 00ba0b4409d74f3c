// SPDX-License-Identifier: MPL-2.0
// What the packages hold, with licences, in SPDX 2.3.

import { createHash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { manifest, type Release } from './release.ts';

export interface Part {
  readonly name: string;
  readonly version: string;
  /** SPDX expression, or NOASSERTION */
  readonly license: string;
  readonly from: 'npm' | 'Debian' | 'Go';
}

/** Returns the libraries that esbuild included in the bundle, and the Node that ships with it. */
export function programParts({ work }: Release): readonly Part[] {
  const bundled: readonly Omit<Part, 'from'>[] = JSON.parse(
    readFileSync(join(work, 'bundle/parts.json'), 'utf8'),
  );
  const node = Object.entries(manifest().optionalDependencies).map(([name, version]) => ({
    name,
    version,
    license: 'MIT',
  }));
  return [...bundled, ...node].map((part) => ({ ...part, from: 'npm' }));
}

export function partsList(release: Release, parts: readonly Part[]): string {
  const { version, epoch } = release;
  const entries = [{ name: 'serai', version, license: 'MPL-2.0', from: 'npm' as const }, ...parts].map(
    (part, number) => ({
      SPDXID: `SPDXRef-Package-${number}`,
      name: part.name,
      versionInfo: part.version,
      licenseConcluded: 'NOASSERTION',
      licenseDeclared: part.license,
      copyrightText: 'NOASSERTION',
      downloadLocation: 'NOASSERTION',
      filesAnalyzed: false,
      externalRefs: [
        {
          referenceCategory: 'PACKAGE-MANAGER',
          referenceType: 'purl',
          referenceLocator: purl(part),
        },
      ],
    }),
  );
  const digest = createHash('sha256').update(JSON.stringify(entries)).digest('hex').slice(0, 32);
  const document = {
    spdxVersion: 'SPDX-2.3',
    dataLicense: 'CC0-1.0',
    SPDXID: 'SPDXRef-DOCUMENT',
    name: `serai-${version}`,
    documentNamespace: `https://serai.invalid/spdx/serai-${version}-${digest}`,
    creationInfo: {
      created: new Date(epoch * 1000).toISOString().replace('.000', ''),
      creators: [`Tool: serai-package-${version}`],
    },
    packages: entries,
    relationships: entries.map(({ SPDXID }, number) => ({
      spdxElementId: number === 0 ? 'SPDXRef-DOCUMENT' : 'SPDXRef-Package-0',
      relationshipType: number === 0 ? 'DESCRIBES' : 'CONTAINS',
      relatedSpdxElement: SPDXID,
    })),
  };
  return `${JSON.stringify(document, undefined, 1)}\n`;
}

function purl({ name, version, from }: Part): string {
  if (from === 'Debian') return `pkg:deb/debian/${name}@${encodeURIComponent(version)}`;
  if (from === 'Go') return `pkg:golang/${name}@${version}`;
  return `pkg:npm/${name.replace('@', '%40')}@${version}`;
}
