// SPDX-License-Identifier: MPL-2.0
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Coordinate, make, PreparedQuery, str, struct } from '@serai/api';
import fc from 'fast-check';
import { AppError } from '#base';
import { byDistance, distance } from './distance.ts';
import { decodeStrict } from './input/decode.ts';
import { ServiceDefinition } from './input/definitions.ts';
import { checkTemplate, renderQuery } from './query-template.ts';

const bytes = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));

test('keys are matched regardless of case and underscores, and unknown keys are reported', () => {
  const { Name, EnableTagOverride } = decodeStrict(
    ServiceDefinition,
    bytes({ name: 'web', enable_tag_override: true }),
  );
  assert.deepEqual([Name, EnableTagOverride], ['web', true]);
  assert.throws(
    () => decodeStrict(ServiceDefinition, bytes({ Name: 'web', Prot: 1 })),
    /^AppError: Request decode failed: json: unknown field "Prot"$/,
  );
  assert.throws(() => decodeStrict(ServiceDefinition, Buffer.from('{"Name"')), /unexpected EOF/);
});

test('arbitrary input is either decoded or rejected', () => {
  const schema = struct('Any', { Name: str });
  fc.assert(
    fc.property(fc.uint8Array(), (input) => {
      try {
        decodeStrict(schema, input);
      } catch (error) {
        assert.ok(error instanceof AppError, String(error));
      }
    }),
  );
});

test('nodes are sorted by distance, with unknown ones last', () => {
  const at = (x: number) => make(Coordinate, { Vec: [x], Height: 0.1 });
  assert.equal(distance(at(1), at(3)), 2.2);
  const coordinates = [
    { Node: 'here', Segment: '', Coord: at(0) },
    { Node: 'far', Segment: '', Coord: at(9) },
    { Node: 'near', Segment: '', Coord: at(1) },
  ];
  const of = { coordinates, nodeOf: (name: string) => name };
  assert.deepEqual(byDistance(['lost', 'far', 'near'], 'here', of), ['near', 'far', 'lost']);
  assert.deepEqual(byDistance(['far', 'near'], 'nowhere', of), ['far', 'near']);
});

test('a prepared query template interpolates parts of the query name', () => {
  const base = make(PreparedQuery, {});
  const query: PreparedQuery = {
    ...base,
    Name: 'geo-',
    Template: { Type: 'name_prefix_match', Regexp: '^geo-(.+)-([^-]+)$', RemoveEmptyTags: true },
    Service: {
      ...base.Service,
      Service: '${match(1)}',
      Tags: ['${match(2)}', '${match(9)}', '${name.suffix}'],
    },
  };
  const { Service, Tags } = renderQuery(query, 'geo-db-eu').Service;
  assert.deepEqual([Service, Tags], ['db', ['eu', 'db-eu']]);
  checkTemplate(query);
  assert.throws(
    () => checkTemplate({ ...query, Template: { ...query.Template, Regexp: '(' } }),
    /Bad Regexp/,
  );
  const unknown = { ...query, Service: { ...query.Service, Service: '${host}' } };
  assert.throws(() => checkTemplate(unknown), /unknown variable accessed: host/);
});
