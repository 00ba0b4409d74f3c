// SPDX-License-Identifier: MPL-2.0

import { shellQuote } from '#base';
import { shortDigest } from '#model';
import { imageKey, type StateReader } from '#state';
import type { MissingBlob } from '../../images/replica.ts';
import type { Issue } from './issue.ts';
import { ofKind } from './kinds.ts';

/** Returns the pushed images of which this server lacks a layer that it has failed to copy from the others. */
export function imageIssues(state: StateReader, missing: ReadonlyMap<string, MissingBlob>): readonly Issue[] {
  if (missing.size === 0) return [];
  return [...state.list('images')].flatMap(({ Namespace, ID, Names, LastName, Blobs }): Issue[] => {
    const lacking = Blobs.flatMap((digest) => missing.get(imageKey(Namespace, digest)) ?? []);
    const [first] = lacking;
    if (!first) return [];
    const name = Names[0] ?? `${LastName} (${shortDigest(ID)})`;
    return [
      {
        ...ofKind('image-incomplete'),
        object: 'image',
        namespace: Namespace,
        id: ID,
        name,
        what: `Image ${name} has missing layers`,
        why: `a server lacks ${lacking.length} of its ${Blobs.length} files, and cannot copy one: ${first.reason}`,
        next: "push the image again, or copy server/images from a backup into a server's data directory",
        command: `serai image list -namespace=${shellQuote(Namespace)}`,
        sinceMs: Math.min(...lacking.map(({ sinceMs }) => sinceMs)),
      },
    ];
  });
}
