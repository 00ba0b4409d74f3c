// SPDX-License-Identifier: MPL-2.0
// UserEvent.*, Coordinate.*

import { Coordinate_List, Coordinate_Update, UserEvent_Fire, UserEvent_List } from '@serai/api';
import { AppError } from '#base';
import { allows, requirePermission } from '#consul';
import { addUserEvent, catalogNodeKey, putCoordinate } from '#state';
import { type Endpoint, endpoint } from '../core/endpoint.ts';
import { query } from '../core/query.ts';
import type { CatalogContext } from './context.ts';
import { authorizerOf } from './permissions.ts';

/** Maximum length in base64 characters of a Consul user event's payload (9 KiB). Larger ones get a 413. */
const maxPayloadLength = 12 * 1024;
/** The number of dimensions of a network coordinate. */
const dimensions = 8;

/** Returns the endpoints that fire and list Consul user events. */
export function userEventEndpoints(context: CatalogContext): readonly Endpoint[] {
  return [
    endpoint(UserEvent_Fire, async (args) => {
      const { Event: event } = args;
      requirePermission(authorizerOf(context, args), 'event:write', event.Name);
      if ((event.Payload ?? '').length > maxPayloadLength)
        throw new AppError('limit', 'the payload of an event may be at most 9 KiB', { status: 413 });
      const ID = context.random.uuid();
      const { index } = await context.writes.write('user event', (tx) => addUserEvent(tx, { ...event, ID }));
      return { ID, Index: index };
    }),
    endpoint(UserEvent_List, (args, rpc) => {
      const authorizer = authorizerOf(context, args);
      return query(context, { args, rpc }, (snapshot, watch) => {
        watch.table('userEvents');
        const rows = [...snapshot.list('userEvents')].filter(
          ({ Event }) =>
            (args.Name === '' || Event.Name === args.Name) && allows(authorizer.event(Event.Name), 'read'),
        );
        return { index: rows.at(-1)?.CreateIndex ?? 1, value: { Events: rows.map(({ Event }) => Event) } };
      });
    }),
  ];
}

/** Returns the endpoints that update and list nodes' network coordinates. */
export function coordinateEndpoints(context: CatalogContext): readonly Endpoint[] {
  return [
    endpoint(Coordinate_Update, async (args) => {
      const { Coordinate: row } = args;
      requirePermission(authorizerOf(context, args), 'node:write', row.Node);
      const { Vec, Error: error, Adjustment, Height } = row.Coord;
      if (Vec?.length !== dimensions || ![...Vec, error, Adjustment, Height].every(Number.isFinite))
        throw new AppError('invalid', 'incompatible coordinate', { status: 500 });
      const { index } = await context.writes.write('coordinate', (tx) => putCoordinate(tx, row));
      return { Index: index };
    }),
    endpoint(Coordinate_List, (args, rpc) => {
      const authorizer = authorizerOf(context, args);
      return query(context, { args, rpc }, (snapshot, watch) => {
        const node = catalogNodeKey(args.Node);
        if (args.Node === '') watch.table('nodeCoordinates');
        else watch.index('nodeCoordinates', 'node', node);
        const rows =
          args.Node === ''
            ? [...snapshot.list('nodeCoordinates')]
            : snapshot.byIndex('nodeCoordinates', 'node', node);
        const Coordinates = rows.filter(({ Node }) => allows(authorizer.node(Node), 'read'));
        return { index: snapshot.tableIndex('nodeCoordinates'), value: { Coordinates } };
      });
    }),
  ];
}
