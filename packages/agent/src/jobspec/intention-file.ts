// SPDX-License-Identifier: MPL-2.0
// Files that declare service mesh intentions for `serai apply`.

import { list, MeshIntention, struct } from '@serai/api';
import type { Random } from '#base';
import { type BlockSpec, blockSpec, many } from './decode/block-spec.ts';
import { Decoder } from './decode/decoder.ts';
import { fromHcl, type SpecFileInput } from './spec-file.ts';

const IntentionFile = struct('IntentionFile', { Intentions: list(MeshIntention) });

const intentionSpec: BlockSpec = blockSpec(MeshIntention, {
  required: ['source', 'destination', 'action'],
  attributes: {
    source: 'SourceName',
    destination: 'DestinationName',
    action: 'Action',
    description: 'Description',
  },
  maps: { meta: 'Meta' },
});
const fileSpec: BlockSpec = blockSpec(IntentionFile, {
  blocks: { intention: many('Intentions', () => intentionSpec) },
});

/** Parses a file of `intention` blocks. @throws AppError that lists each error with its position */
export function parseIntentions(input: SpecFileInput, random: Random): readonly MeshIntention[] {
  return (
    fromHcl(IntentionFile, { input, random }, (root) => new Decoder().body(root, fileSpec)).Intentions ?? []
  );
}
