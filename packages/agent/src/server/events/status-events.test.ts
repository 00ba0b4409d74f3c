// SPDX-License-Identifier: MPL-2.0

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { must } from '#base';
import { mockProjectJob, TestCluster, TestProject } from '#testing';
import { eventFilter } from './event-filter.ts';

test("a project's operation has events, only for those who name the topic and may read its namespace", async (t) => {
  const cluster = await TestCluster.start(t);
  const project = await new TestProject(cluster).addNode();
  const follow = (topics: Record<string, string[]>, namespace = 'default') => {
    const filter = eventFilter(topics, { visible: (event) => event.namespace === namespace, view: () => '' });
    const subscription = must(cluster.server.context.events, 'broker').subscribe(filter, 0);
    return (): string[] => {
      const found: string[] = [];
      for (let next = subscription.take(); next; next = subscription.take())
        for (const event of next.events)
          if (event.topic === 'Operation') found.push(JSON.stringify(event.payload()));
      return found;
    };
  };
  const named = follow({ Operation: ['shop'] });
  const all = follow({ '*': ['*'] });
  const other = follow({ Operation: ['*'] }, 'prod');
  await project.ends(project.submit(mockProjectJob('one'), 'a'));
  assert.match(named().at(-1) ?? '', /"Kind":"project-release","Status":"succeeded"/);
  assert.deepEqual([all(), other()], [[], []]);
});
