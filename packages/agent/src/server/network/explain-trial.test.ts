// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { make, NetworkTrial, ServiceRegistration } from '@serai/api';
import { NetworkState } from '#testing';
import { expectConnection } from './explain.ts';
import { explainTrial, planTrial } from './explain-trial.ts';

function explaining(target: string, mayExec = false) {
  const state = new NetworkState();
  state.join('n1');
  const app = state.run('n1', 'red', 'app');
  const db = state.run('n1', 'red', 'db');
  state.run('n1', 'blue', 'db');
  const service = make(ServiceRegistration, {
    ID: 's',
    ServiceName: 'db',
    AllocID: db.ID,
    Address: db.address,
    Port: 5432,
  });
  state.write((tx) => tx.put('services', service));
  const expected = expectConnection(state.snapshot, app, {
    target,
    servers: { hosts: [], ports: [] },
    mayRead: (name) => name === 'red',
  });
  const plan = planTrial(state.snapshot, expected, { mayExec });
  return {
    plan,
    after: (trial: Partial<NetworkTrial>) => explainTrial(expected, plan, make(NetworkTrial, trial)),
  };
}

test("without alloc-exec, explain connects only to a service's own port, and resolves no outside name", () => {
  const ports = {
    db: [5432, 5432],
    'db-0:5432': [5432, 5432],
    'db:22': [0, 22],
    'db:5432/udp': [0, 0],
    app: [0, 0],
    '10.56.0.4:22': [undefined, 22],
    '10.56.0.5:5432': [undefined, undefined],
    'localhost:5432': [undefined, 5432],
    'example.com:5432': [undefined, 5432],
  };
  for (const [target, wanted] of Object.entries(ports))
    assert.deepEqual(
      [false, true].map((mayExec) => explaining(target, mayExec).plan.request?.Port),
      wanted,
      target,
    );
});

test('the verdict of explain is what the node observed, and says so if it observed nothing', () => {
  const rows: [Partial<NetworkTrial>, boolean, true | undefined, RegExp][] = [
    [{ Connections: [{ Address: 'a', Error: '' }] }, true, true, /a:5432 succeeded/],
    [{ Connections: [{ Address: 'a', Error: 'ETIMEDOUT' }] }, false, true, /no response/],
    [{ LookupError: 'ENOTFOUND', UsesHostResolver: true }, false, true, /does not resolve.*node's resolver/],
    [{ Address: '192.0.2.9' }, false, true, /resolves to 192.0.2.9/],
    [{ Address: '10.56.0.4' }, true, undefined, /db is 10.56.0.4 in .*pass that address/],
    [{ Skipped: 'it is silent' }, true, undefined, /no connection was tried: it is silent/],
  ];
  for (const [trial, isReachable, isObserved, text] of rows) {
    const { Reachable, Observed, Steps } = explaining('db').after(trial);
    assert.match(Steps?.at(-1)?.Text ?? '', text);
    assert.deepEqual([Reachable, Observed], [isReachable, isObserved]);
  }
});
