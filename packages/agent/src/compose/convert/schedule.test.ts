// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { scheduledGroups, scheduleOfGroup } from '#model';
import { composeJobOf } from '../release/converted-job.ts';
import { convertCompose } from './convert.ts';

const convert = (report: string, web = '') =>
  convertCompose({ text: `services: { web: { image: a, ${web} }, report: { image: a, ${report} } }` });

const daily = 'x-serai-schedule: "@daily"';

test('a scheduled service becomes a group without instances', () => {
  const groupsOf = (report: string) =>
    scheduledGroups(composeJobOf(convert(report), '/').job).map((group) => [
      group.Count,
      scheduleOfGroup(group),
    ]);

  assert.deepEqual(groupsOf(daily), [[0, { Cron: '@daily', TimeZone: 'UTC' }]]);
  assert.deepEqual(groupsOf('x-serai-schedule: { cron: "30 3 * * *", time_zone: Asia/Tokyo }'), [
    [0, { Cron: '30 3 * * *', TimeZone: 'Asia/Tokyo' }],
  ]);
});

test('a variable can turn a schedule off, and the service then has no instance', () => {
  const { job } = composeJobOf(convert('x-serai-schedule: "${NIGHTLY:-off}"'), '/');
  assert.deepEqual(scheduledGroups(job), []);
  assert.equal(job.TaskGroups?.find(({ Name }) => Name === 'report')?.Count, 0);
  assert.throws(() => convert('x-serai-schedule: "${NIGHTLY}"'), /To turn it off, write "off"/);
});

test('a schedule that would not work is rejected with its service and a fix', () => {
  const global = 'deploy: { mode: global }';
  for (const [fix, report, web] of [
    ['such as "30 3', 'x-serai-schedule: nightly'],
    ['such as "30 3', 'x-serai-schedule: ""'],
    ['six fields', 'x-serai-schedule: "0 30 3 * * *"'],
    ['misspelled', 'x-serai-cron: "@daily"'],
    ['use cron and time_zone', 'x-serai-schedule: { cron: "@daily", timezone: UTC }'],
    ['Europe/Berlin', 'x-serai-schedule: { cron: "@daily", time_zone: Local }'],
    ['remove "replicas"', `${daily}, deploy: { replicas: 2 }`],
    ['remove "deploy.mode"', `${daily}, ${global}`, global],
    ['remove "network_mode"', `${daily}, network_mode: "service:web"`],
    ['dependencies of web', daily, 'depends_on: [report]'],
  ] as const)
    assert.throws(() => convert(report, web), new RegExp(`service "report": "x-serai-schedule" .*${fix}`));
});
