// SPDX-License-Identifier: MPL-2.0
// CSIVolume.* and CSIPlugin.*

import {
  CSIPlugin_Get,
  CSIPlugin_List,
  CSIPluginListStub,
  CSIVolListStub,
  type CSIVolume,
  CSIVolume_Claim,
  CSIVolume_Get,
  CSIVolume_List,
  CSIVolume_Unpublish,
  make,
} from '@serai/api';
import { idToken, namespaceIdToken, paginate } from '#model';
import { csiVolumeKey } from '#state';
import { csiPlugins } from '#volumes';
import { type Endpoint, endpoint } from '../../core/endpoint.ts';
import { namespaceOf, query } from '../../core/query.ts';
import type { VolumeContext } from '../context.ts';
import { claimVolume, unpublishVolume } from './claims.ts';
import { providerEndpoints } from './snapshots.ts';
import { csiPluginView, csiVolumeStub, csiVolumeView } from './views.ts';
import { removalEndpoints, upsertEndpoints } from './volume-writes.ts';

/** Returns the `CSIVolume.*` and `CSIPlugin.*` endpoints. */
export function csiEndpoints(context: VolumeContext): readonly Endpoint[] {
  return [
    ...upsertEndpoints(context),
    ...removalEndpoints(context),
    ...providerEndpoints(context),
    endpoint(CSIVolume_Claim, (args, rpc) => claimVolume(context, args, rpc)),
    endpoint(CSIVolume_Unpublish, (args, rpc) => unpublishVolume(context, args, rpc)),
    getEndpoint(context),
    listEndpoint(context),
    ...pluginEndpoints(context),
  ];
}

function getEndpoint(context: VolumeContext): Endpoint {
  return endpoint(CSIVolume_Get, (args, rpc) =>
    query<{ readonly Volume: CSIVolume | null }>(context, { args, rpc }, (snapshot, watch) => {
      const namespace = namespaceOf(args);
      const key = csiVolumeKey(namespace, args.ID);
      watch.row('csiVolumes', key).index('csiClaims', 'volume', key).table('nodes');
      const row = snapshot.csiVolume(namespace, args.ID);
      const index = snapshot.tableIndex('csiVolumes', 'csiClaims', 'nodes');
      if (!row) return { index, value: { Volume: null } };
      const plugin = csiPlugins(snapshot, row.Volume.PluginID).get(row.Volume.PluginID);
      const visible = rpc.guard.has('read-job', namespace);
      const Volume = csiVolumeView(snapshot, row, { plugin, visible: (allocs) => (visible ? allocs : []) });
      return { index, value: { Volume } };
    }),
  );
}

function listEndpoint(context: VolumeContext): Endpoint {
  return endpoint(CSIVolume_List, (args, rpc) =>
    query(context, { args, rpc }, (snapshot, watch) => {
      watch.table('csiVolumes', 'csiClaims', 'nodes');
      const visible = rpc.guard.listFilter();
      const plugins = csiPlugins(snapshot);
      const rows = [...snapshot.list('csiVolumes')]
        .filter((row) => visible(row) && row.ID.startsWith(args.Prefix))
        .filter(({ Volume }) => args.PluginID === '' || Volume.PluginID === args.PluginID)
        .filter((row) => {
          const claims = args.NodeID === '' ? [] : snapshot.csiClaims(row.Namespace, row.ID);
          return args.NodeID === '' || claims.some(({ NodeID }) => NodeID.startsWith(args.NodeID));
        })
        .map((row) => csiVolumeStub(snapshot, row, plugins.get(row.Volume.PluginID)));

      const page = paginate<CSIVolListStub>(rows, {
        perPage: args.PerPage,
        nextToken: args.NextToken,
        filter: args.Filter,
        schema: CSIVolListStub,
        reverse: args.Reverse,
        tokenizer: namespaceIdToken,
      });
      const value = { Volumes: page.items, NextToken: page.nextToken };
      return { index: snapshot.tableIndex('csiVolumes', 'csiClaims', 'nodes'), value };
    }),
  );
}

function pluginEndpoints(context: VolumeContext): readonly Endpoint[] {
  return [
    endpoint(CSIPlugin_List, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('nodes', 'jobs');
        const plugins = [...csiPlugins(snapshot).values()]
          .filter(({ ID }) => ID.startsWith(args.Prefix))
          .map((plugin) =>
            make(CSIPluginListStub, {
              ID: plugin.ID,
              Provider: plugin.Provider,
              ControllerRequired: plugin.ControllerRequired,
              ControllersHealthy: plugin.ControllersHealthy,
              ControllersExpected: plugin.ControllersExpected,
              NodesHealthy: plugin.NodesHealthy,
              NodesExpected: plugin.NodesExpected,
              CreateIndex: plugin.CreateIndex,
              ModifyIndex: plugin.ModifyIndex,
            }),
          );

        const page = paginate<CSIPluginListStub>(plugins, {
          perPage: args.PerPage,
          nextToken: args.NextToken,
          filter: args.Filter,
          schema: CSIPluginListStub,
          reverse: args.Reverse,
          tokenizer: idToken,
        });
        const value = { Plugins: page.items, NextToken: page.nextToken };
        return { index: snapshot.tableIndex('nodes', 'jobs'), value };
      }),
    ),

    endpoint(CSIPlugin_Get, (args, rpc) =>
      query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('nodes', 'jobs');
        const plugin = csiPlugins(snapshot, args.ID).get(args.ID);
        const visible = (allocs: Parameters<typeof rpc.guard.filterByCapability>[0]): never =>
          rpc.guard.filterByCapability(allocs, 'read-job') as never;
        const value = { Plugin: plugin ? csiPluginView(snapshot, plugin, visible) : null };
        return { index: snapshot.tableIndex('nodes', 'jobs'), value };
      }),
    ),
  ];
}
