// SPDX-License-Identifier: MPL-2.0
// Aggregated views of the region for the CLI and the web UI.

import type { OffBoardingContext } from '../acl/person-exposure.ts';
import type { Endpoint } from '../core/endpoint.ts';
import type { KeyringContext } from '../keyring/context.ts';
import { attentionEndpoint } from './attention/endpoint.ts';
import { changesEndpoints } from './changes/endpoints.ts';
import type { OverviewContext } from './context.ts';
import { featuresEndpoint } from './features.ts';
import { changeImpactEndpoint } from './impact/change.ts';
import { impactEndpoint } from './impact/endpoint.ts';
import { jobOverviewEndpoints } from './jobs/endpoint.ts';
import { driversEndpoint } from './nodes/drivers.ts';
import { nodeMapEndpoint } from './nodes/node-map.ts';
import { placementEndpoint } from './placement/endpoint.ts';

/** Returns the RPC endpoints for aggregated views: attention, placement, jobs, node map, impact and changes. */
export function overviewEndpoints(
  context: OverviewContext & KeyringContext & OffBoardingContext,
): readonly Endpoint[] {
  return [
    attentionEndpoint(context),
    placementEndpoint(context),
    ...jobOverviewEndpoints(context),
    nodeMapEndpoint(context),
    driversEndpoint(context),
    featuresEndpoint(context),
    impactEndpoint(context),
    changeImpactEndpoint(context),
    ...changesEndpoints(context),
  ];
}
