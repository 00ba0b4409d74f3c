// SPDX-License-Identifier: MPL-2.0

import { PushedImage, RunningImage } from '../objects/image.ts';
import {
  Image_Check,
  Image_Commit,
  Image_Delete,
  Image_List,
  Image_Platforms,
  Image_Running,
  Image_Upload,
} from '../rpc/image.ts';
import { list, opt, str, struct } from '../schema.ts';
import { route, routeGroup } from './declare.ts';
import { forward, listed } from './forward.ts';
import { text } from './query.ts';
import { body, json, remove, streamBody, write } from './route.ts';

/** Maximum size in bytes of a pushed image's layer, both compressed and uncompressed. Larger ones are rejected. */
export const maxImageLayerBytes = 32 * 1024 * 1024 * 1024;

/** HTTP route declarations for images. A push checks which blobs are missing, uploads those, and commits. */
export const imageRoutes = routeGroup('images', {
  list: forward({
    by: Image_List,
    path: '/v1/images',
    response: json(list(PushedImage)),
    blocking: true,
    result: (reply) => listed(reply.Images),
  }),
  running: forward({
    by: Image_Running,
    path: '/v1/images/running',
    response: json(list(RunningImage)),
    blocking: true,
    result: (reply) => listed(reply.Images),
  }),
  platforms: forward({
    by: Image_Platforms,
    path: '/v1/images/platforms',
    query: { node_pool: text },
    response: json(list(str)),
    args: ({ query }) => ({ NodePool: query.node_pool ?? '' }),
    result: (reply) => listed(reply.Platforms),
  }),
  check: forward({
    by: Image_Check,
    path: '/v1/images/check',
    request: body(struct('ImageCheckRequest', { Digests: list(str) })),
    response: json(struct('ImageCheckResponse', { Missing: list(str) })),
    args: ({ body }) => ({ Digests: body.Digests }),
    result: (reply) => ({ Missing: reply.Missing ?? [] }),
  }),
  upload: route({
    by: Image_Upload,
    methods: write,
    path: '/v1/images/blob/:digest',
    request: streamBody,
    security: { bodyLimitBytes: maxImageLayerBytes },
  }),
  commit: forward({
    by: Image_Commit,
    path: '/v1/image/:name',
    request: body(struct('ImageCommitRequest', { ID: str, Prefer: opt(str) })),
    response: json(PushedImage),
    args: ({ params, body }) => ({ Name: params.name, ID: body.ID, Prefer: body.Prefer ?? '' }),
    result: (reply) => reply.Image,
  }),
  delete: forward({
    by: Image_Delete,
    methods: remove,
    path: '/v1/image/:name',
    response: json(PushedImage),
    args: ({ params }) => ({ Name: params.name }),
    result: (reply) => reply.Image,
  }),
});
