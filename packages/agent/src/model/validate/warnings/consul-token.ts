// SPDX-License-Identifier: MPL-2.0
import type { TaskGroup } from '@serai/api';
import { requestsConsulToken } from '../../consul-token.ts';

const reference = /env +["`]CONSUL_TOKEN["`]|\$\{CONSUL_TOKEN\}/;

/** Returns a warning for each task whose templates or `env` block read `CONSUL_TOKEN`, although nothing sets it. */
export function consulTokenWarnings({ Tasks }: TaskGroup): string[] {
  return (Tasks ?? []).flatMap((task) => {
    if (requestsConsulToken(task) || task.Env?.['CONSUL_TOKEN'] !== undefined) return [];
    const texts = [
      ...Object.values(task.Env ?? {}),
      ...(task.Templates ?? []).map(({ EmbeddedTmpl }) => EmbeddedTmpl),
    ];
    return texts.some((text) => reference.test(text))
      ? [
          `Task ${JSON.stringify(task.Name)} reads CONSUL_TOKEN, which needs a consul {} block in the task itself`,
        ]
      : [];
  });
}
