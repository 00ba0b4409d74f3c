// SPDX-License-Identifier: MPL-2.0
import { Image_Upload, type routes } from '@serai/api';
import type { HandlersOf } from '../request/call.ts';
import { empty } from '../response/outcome.ts';
import { uploaded } from './upload.ts';

/** HTTP handler for uploading the layers of pushed images. */
export const imageHandlers: HandlersOf<typeof routes.images> = {
  upload: async (call) => {
    await uploaded(call, Image_Upload, { ...call.write(), Digest: call.params.digest });
    return empty();
  },
};
