// SPDX-License-Identifier: MPL-2.0
// Validates a policy and explains what it allows.

import { type ACLExplanation, type ACLPolicyCheck, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { Badge, Button, Field, Loading, Notice } from '../../../design/index.ts';
import { useLive } from '../../../live/index.ts';
import { policyTexts as texts } from '../../../strings/security.ts';
import type { Mark } from '../../../widgets/editor/index.ts';

/** Delay between the last keystroke and the check, in milliseconds. */
const restMs = 300;

/** Has the server validate unsaved policy rules and test an action against them. Debounced. */
export function useCheck(rules: string, action: string): ACLPolicyCheck | undefined {
  const [asked, ask] = useState({ rules, action });
  useEffect(() => {
    const timer = setTimeout(() => ask({ rules, action }), restMs);
    return () => clearTimeout(timer);
  }, [rules, action]);
  const Actions = asked.action.trim() === '' ? [] : [asked.action.trim()];
  const { value, error } = useLive(routes.aclExplain.check, { body: { Rules: asked.rules, Actions } });
  // If the action is invalid, check the rules without it.
  const plain = useLive(
    routes.aclExplain.check,
    error === undefined ? undefined : { body: { Rules: asked.rules, Actions: [] } },
  );
  return error === undefined ? value : plain.value;
}

/** Converts a policy's error and warnings to editor diagnostics. Positions look like `policy:3,5-8: …` or `3:5: …`. */
export function marksOf(check: ACLPolicyCheck | undefined): readonly Mark[] {
  const messages = check ? [check.Problem, ...(check.Warnings ?? [])].filter((text) => text !== '') : [];
  return messages.map((message) => {
    const [, line = '1', column] = /(\d+)[:,](\d+)/.exec(message) ?? [];
    return { line: Number(line), column: column === undefined ? undefined : Number(column), message };
  });
}

interface ExplainedProps {
  readonly check: ACLPolicyCheck | undefined;
  readonly action: string;
  readonly onAction: (action: string) => void;
}

/** Lists what each rule of a policy grants, with a field to test an action. */
export function Explained({ check, action, onAction }: ExplainedProps): JSX.Element {
  const rules = check?.Rules ?? [];
  const answer = action.trim() === '' ? undefined : check?.Answers?.[0];
  return (
    <div class="explained">
      <h2>{texts.allows}</h2>
      {check === undefined && <Loading />}
      {check?.Problem !== undefined && check.Problem !== '' && <Notice tone="bad" title={check.Problem} />}
      {check?.Problem === '' && rules.length === 0 && <p class="muted">{texts.allowsNothing}</p>}
      <dl class="rules">
        {rules.map(({ Block, Line, Grants }) => (
          <div key={Line}>
            <dt>
              <code>{Block}</code> <span class="muted">{texts.line(Line)}</span>
            </dt>
            <dd class="tags">
              {(Grants ?? []).map((grant) => (
                <span key={grant} class={grant === 'deny' ? 'tag denied' : 'tag'}>
                  {grant}
                </span>
              ))}
            </dd>
          </div>
        ))}
      </dl>
      <h2>{texts.tryIt}</h2>
      <Field label={texts.tryHint} value={action} onChange={onAction} />
      <div class="tags">
        {texts.examples.map((example) => (
          <Button key={example} small kind="quiet" onClick={() => onAction(example)}>
            {example}
          </Button>
        ))}
      </div>
      {answer && <Answer answer={answer} />}
    </div>
  );
}

function Answer({ answer }: { readonly answer: ACLExplanation }): JSX.Element {
  return (
    <div>
      <Badge tone={answer.Allowed ? 'good' : 'bad'} word={answer.Allowed ? texts.yes : texts.no} />{' '}
      <span>{answer.Needed}</span>
      {answer.Remedy !== '' && (
        <>
          <p class="muted">{texts.wanted}</p>
          <pre class="block">{answer.Remedy}</pre>
        </>
      )}
    </div>
  );
}
