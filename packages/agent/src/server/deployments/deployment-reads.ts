// SPDX-License-Identifier: MPL-2.0
// Deployment.*: reads.

import { Deployment, Deployment_Allocations, Deployment_GetDeployment, Deployment_List } from '@serai/api';
import { createIndexToken, idToken, paginate } from '#model';
import type { CoreContext } from '../core/context.ts';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { checkIdPrefix, query } from '../core/query.ts';
import { allocListStub } from '../lists/alloc-stub.ts';

/** Returns the RPC endpoints that read deployments and their allocations. */
export function deploymentReadEndpoints(context: CoreContext): readonly Endpoint[] {
  return [
    endpoint(Deployment_List, (args, rpc) =>
      query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        watch.table('deployments');
        const page = paginate<Deployment>(
          args.Prefix === ''
            ? snapshot.deploymentsByCreation()
            : snapshot.deploymentsByPrefix(checkIdPrefix(args.Prefix)),
          {
            perPage: args.PerPage,
            nextToken: args.NextToken,
            filter: args.Filter,
            schema: Deployment,
            reverse: args.Reverse,
            tokenizer: args.Prefix === '' ? createIndexToken : idToken,
            include: rpc.guard.listFilter(),
          },
        );
        const value = { Deployments: page.items, NextToken: page.nextToken };
        return { index: snapshot.lastChange('deployments'), value };
      }),
    ),
    endpoint(Deployment_GetDeployment, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.row('deployments', args.DeploymentID);
        const found = rpc.guard.ifVisible(snapshot.deployment(args.DeploymentID)) ?? null;
        return {
          index: found?.ModifyIndex ?? snapshot.tableIndex('deployments'),
          value: { Deployment: found },
        };
      }),
    ),
    endpoint(Deployment_Allocations, (args, rpc) =>
      query(context, { args, rpc, leastIndex: 0 }, (snapshot, watch) => {
        watch.index('allocs', 'deployment', args.DeploymentID);
        const found = snapshot.allocsByDeployment(args.DeploymentID);
        const owned = rpc.guard.ifVisible(snapshot.deployment(args.DeploymentID) ?? found[0]);
        const allocs = owned ? found.map((alloc) => allocListStub(alloc)) : [];
        return { index: snapshot.lastChange('allocs'), value: { Allocations: allocs } };
      }),
    ),
  ];
}
