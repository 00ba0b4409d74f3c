// SPDX-License-Identifier: MPL-2.0
// The commands that issues and placement advice suggest for a Compose project.

import type { Job } from '@serai/api';
import { shellQuote } from '#base';

/** Builds a CLI command for a project, such as `serai compose -namespace=prod -p shop ps`. */
export const composeCommand = ({ Namespace, ID }: Job, words: string): string =>
  `serai compose -namespace=${shellQuote(Namespace)} -p ${shellQuote(ID)} ${words}`;
