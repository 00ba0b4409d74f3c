// SPDX-License-Identifier: MPL-2.0
// Explains a denied request on the audit log page.

import { type ACLRefusal, routes } from '@serai/api';
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { ProblemNotice, setQuery } from '../../app/index.ts';
import { Button, DescriptionList, Field, parseTimestamp, Time } from '../../design/index.ts';
import { useLive } from '../../live/index.ts';
import { shortId } from '../../objects/index.ts';
import { auditStrings as strings } from '../../strings/security.ts';

/** A form that looks up a denied request by its ID, and shows the rule that decided it. */
export function DenialLookup({ requested }: { readonly requested: string }): JSX.Element {
  const [id, setId] = useState(requested);
  const { value, error } = useLive(
    routes.aclExplain.refusal,
    requested === '' ? undefined : { params: { id: requested } },
  );
  return (
    <details class="disclosure" open={requested !== ''}>
      <summary>{strings.why}</summary>
      <form
        class="ask"
        onSubmit={(event) => {
          event.preventDefault();
          setQuery({ id: id.trim() });
        }}
      >
        <Field key={requested} label={strings.id} value={id === '' ? requested : id} onChange={setId} />
        <Button type="submit">{strings.explain}</Button>
      </form>
      {requested !== '' && error !== undefined && <ProblemNotice error={error} />}
      {requested !== '' && value && <Explanation refusal={value} />}
    </details>
  );
}

function Explanation({ refusal }: { readonly refusal: ACLRefusal }): JSX.Element {
  const { Operation, TokenName, AccessorID, Needed, Rule, Remedy, Time: at } = refusal;
  return (
    <>
      <DescriptionList
        items={[
          [strings.columns.time, <Time key="time" at={parseTimestamp(at)} />],
          [strings.columns.actor, TokenName || shortId(AccessorID)],
          [strings.columns.action, Operation],
          [strings.requires, Needed],
          [strings.rule, Rule ? `${Rule.Policy}: ${Rule.Block}` : strings.noRule],
        ]}
      />
      {Remedy !== '' && (
        <>
          <p class="muted">{strings.remedy}</p>
          <pre class="block">{Remedy}</pre>
        </>
      )}
    </>
  );
}
