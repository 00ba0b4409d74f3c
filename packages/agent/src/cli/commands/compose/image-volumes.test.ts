// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, VolumeMount } from '@serai/api';
import { imageVolumeNotes } from './image-volumes.ts';

test("an image's volume gets a note unless something is mounted there", async () => {
  const tasks = [
    { Name: 'bare', Config: { image: 'redis' }, VolumeMounts: null },
    { Name: 'named', Config: { image: 'redis', mount: [{ target: '/data/' }] }, VolumeMounts: null },
    { Name: 'bound', Config: { image: 'redis', volumes: ['/srv/a:/data:ro'] }, VolumeMounts: null },
    { Name: 'host', Config: { image: 'redis' }, VolumeMounts: [make(VolumeMount, { Destination: '/data' })] },
    { Name: 'new', Config: { image: 'not-pulled' }, VolumeMounts: null },
  ];
  const notes = await imageVolumeNotes(tasks, async (image) => (image === 'redis' ? ['/data'] : undefined));
  assert.equal(notes.length, 2);
  assert.match(notes[0] ?? '', /^bare: the image's volume \/data is deleted/);
  assert.match(notes[1] ?? '', /^new: if the image declares a VOLUME/);
});
