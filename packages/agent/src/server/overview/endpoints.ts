// SPDX-License-Identifier: MPL-2.0
// Answers to questions that people ask of a region, each with one call.

import type { Endpoint } from '../core/endpoint.ts';
import { attentionEndpoint } from './attention/endpoint.ts';
import { changesEndpoints } from './changes/endpoints.ts';
import type { OverviewContext } from './context.ts';
import { impactEndpoint } from './impact/endpoint.ts';
import { jobOverviewEndpoints } from './jobs/endpoint.ts';
import { nodeMapEndpoint } from './nodes/node-map.ts';
import { placementEndpoint } from './placement/endpoint.ts';

export function overviewEndpoints(context: OverviewContext): readonly Endpoint[] {
  return [
    attentionEndpoint(context),
    placementEndpoint(context),
    ...jobOverviewEndpoints(context),
    nodeMapEndpoint(context),
    impactEndpoint(context),
    ...changesEndpoints(context),
  ];
}
