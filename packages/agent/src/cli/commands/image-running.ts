// SPDX-License-Identifier: MPL-2.0
// `image list -running`: the images that tasks run.

import { type RunningImage, routes } from '@serai/api';
import { counted } from '#base';
import type { Command } from '../command.ts';
import { exactArgs } from '../common-flags.ts';
import { connect } from '../connection/api.ts';
import { printData, schemaOf } from '../output/data.ts';
import { shortId } from '../output/format.ts';
import { formatList } from '../output/ui.ts';

/** Why a row is uncertain, by its `Unknown`: the note in the row, and the warning's explanation. */
const doubts: Readonly<Record<string, { readonly note: string; readonly why: string }>> = {
  'not-reported': {
    note: 'not reported by its node',
    why: 'Nomad clients and older versions of Serai report no digests. Upgrade',
  },
  'node-down': {
    note: 'its node does not respond',
    why: 'the rows show the last report, and the tasks may have stopped or restarted since. Not responding',
  },
};

function digestText({ Digest, ImageID, Unknown }: RunningImage): string {
  const known = Digest || (ImageID && `${ImageID} (image ID)`);
  if (Unknown === '') return known;
  return `unknown: ${doubts[Unknown]?.note ?? Unknown}${known && `; last ${known}`}`;
}

function imageTable(images: readonly RunningImage[]): string {
  const rows = images.map((each) => [
    each.Namespace,
    each.JobID,
    each.Task,
    shortId(each.AllocID),
    each.NodeName,
    each.Image.replace(/(@sha256:[0-9a-f]{12})[0-9a-f]+$/, '$1…'),
    digestText(each),
  ]);
  const sorted = rows.toSorted((a, b) => a.join(' ').localeCompare(b.join(' ')));
  return formatList([['Namespace', 'Job', 'Task', 'Alloc', 'Node', 'Image', 'Digest'], ...sorted]);
}

/** Prints the images that run. Returns 2 if one of them is not known for certain. */
export const listRunningImages: Command['run'] = async (context, flags, args) => {
  exactArgs(args, 0, '');
  const { client, namespace } = connect(context, flags);
  const images = (await client.value(routes.images.running, {})) ?? [];
  const none =
    namespace === '*'
      ? 'No containers run in the namespaces that you can read'
      : `No containers run in namespace ${namespace || 'default'}. For all namespaces, pass -namespace='*'.`;
  if (!(await printData(context, flags, { value: images, schema: schemaOf(routes.images.running) })))
    context.ui.output(images.length === 0 ? none : imageTable(images));

  const uncertain = images.filter(({ Unknown }) => Unknown !== '');
  for (const [reason, some] of Map.groupBy(uncertain, ({ Unknown }) => Unknown)) {
    const nodes = [...new Set(some.map(({ NodeName }) => NodeName))].sort().join(', ');
    const why = doubts[reason]?.why ?? reason;
    context.ui.warn(`The image of ${counted(some.length, 'task')} is unknown: ${why}: ${nodes}`);
  }
  return uncertain.length > 0 ? 2 : 0;
};
