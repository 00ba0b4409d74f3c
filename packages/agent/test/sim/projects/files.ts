// SPDX-License-Identifier: MPL-2.0
// The Compose files that users release. The real converter makes their jobs.

import type { Project_Release, RequestOf } from '@serai/api';
import { seededRandom } from '#base';
import { convertPastedCompose } from '#compose';
import { localFiles, parseJob } from '#jobspec';
import { canonicalizeJob } from '#model';

export const projectId = 'shop';
export const variablePath = `nomad/jobs/${projectId}`;
export const secretItem = 'web__API_KEY';
export const volumeName = (namespace: string): string => `${namespace}/${projectId}--data`;

/** One commit of a project: the image of each service, and a secret. An image's name says how its containers behave. */
export interface Files {
  readonly web: string;
  readonly db: string;
  readonly migrate: string | undefined;
  readonly secret: string;
}

export const crashes = (image = ''): boolean => image.startsWith('crashing');
export const isUnhealthy = (image: string): boolean => image.startsWith('unhealthy');
export const isGood = ({ web, migrate }: Files): boolean =>
  !crashes(web) && !isUnhealthy(web) && !crashes(migrate);

/** The namespace whose project also has `mail`, a service that no commit changes and no other depends on. */
export const mailNamespace = 'red';

const textOf = ({ web, db, migrate }: Files, hasMail: boolean): string => `
services:
  db: { image: '${db}', restart: always, volumes: ['data:/data'] }
  ${migrate ? `migrate: { image: '${migrate}', depends_on: [db] }` : ''}
  ${hasMail ? `mail: { image: 'mail:0', restart: always }` : ''}
  web:
    image: '${web}'
    restart: always
    environment: { API_KEY: value }
    depends_on:
      db: { condition: service_started }
      ${migrate ? 'migrate: { condition: service_completed_successfully }' : ''}
volumes: { data: {} }
`;

function convert(text: string) {
  const { hcl, options } = convertPastedCompose({ text, name: projectId, env: '', hostname: '' });
  const { job } = parseJob(
    { source: hcl, filename: 'shop.hcl', variables: [], varFiles: [], env: {}, strict: true, hcl1: false },
    { random: seededRandom(0), files: localFiles(import.meta.dirname) },
  );
  return { job: canonicalizeJob(job), options };
}

/** All seeds draw on the same few files. */
const converted = new Map<string, ReturnType<typeof convert>>();

/** Returns the request of `compose up`. The secret is unique, so it also serves as the commit's name. */
export function releaseOf(files: Files, Namespace: string): Partial<RequestOf<typeof Project_Release>> {
  const text = textOf(files, Namespace === mailNamespace);
  const { job, options } = converted.get(text) ?? convert(text);
  converted.set(text, { job, options });
  return {
    Job: { ...job, Namespace },
    Items: { [secretItem]: files.secret },
    Options: { ...options, Commit: files.secret },
  };
}
