// SPDX-License-Identifier: MPL-2.0
// The words for messages about a job that may be a Compose project, whose users know services and `compose` commands. Pure.

import type { Job } from '@serai/api';
import { shellQuote } from '#base';
import { isComposeJob } from './healthcheck.ts';

/** Names a group of a job: `service "web"` in a Compose project, and otherwise `group "web"`. */
export const groupLabel = (job: Job | null | undefined, name: string): string =>
  `${isComposeJob(job) ? 'service' : 'group'} ${JSON.stringify(name)}`;

/** Builds a CLI command that needs none of a project's files, such as `serai compose -namespace=prod -p shop ps`. */
export const composeCommand = ({ Namespace, ID }: Pick<Job, 'Namespace' | 'ID'>, words: string): string =>
  `serai compose -namespace=${shellQuote(Namespace)} -p ${shellQuote(ID)} ${words}`;
