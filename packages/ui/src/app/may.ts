// SPDX-License-Identifier: MPL-2.0
// Whether the buttons of a page may be pressed: one question for all of them, answered by the server, with the rule that decides.

import { routes } from '@serai/api';
import { useLive } from '../live/index.ts';
import { mayTexts as texts } from '../strings/frame.ts';

export interface May {
  /** Why not, and who can grant it; undefined: go ahead, or it is not known yet. */
  readonly refused: (action: string) => string | undefined;
}

/** `actions` as `acl explain` takes them: `write on node`, `job.register on namespace prod`. */
export function useMay(actions: readonly string[]): May {
  const { value } = useLive(routes.aclExplain.may, { body: { Actions: actions } });
  return {
    refused: (action) => {
      const answer = value?.Answers?.[actions.indexOf(action)];
      if (!answer || answer.Allowed) return undefined;
      const { Needed, Rule } = answer;
      return texts.refused(Needed, Rule ? `${Rule.Policy}: ${Rule.Block}` : '', value?.Grantors ?? []);
    },
  };
}
