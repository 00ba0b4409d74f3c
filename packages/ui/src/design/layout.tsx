// SPDX-License-Identifier: MPL-2.0
// Page layout components: header, sections, description lists and tabs.

import type { ComponentChildren, JSX } from 'preact';
import { useLayoutEffect, useRef } from 'preact/hooks';
import { designStrings as strings } from '../strings/design.ts';

/** One link in a page header's breadcrumb trail. */
export interface Breadcrumb {
  readonly text: string;
  readonly href: string;
}

interface HeadProps {
  readonly title: ComponentChildren;
  readonly crumbs?: readonly Breadcrumb[];
  /** Badges and tags to the right of the title. */
  readonly marks?: ComponentChildren;
  readonly actions?: ComponentChildren;
  /** One line below the title. */
  readonly children?: ComponentChildren;
}

/** The page header: breadcrumbs, title, badges and action buttons. */
export function PageHeader({ title, crumbs, marks, actions, children }: HeadProps): JSX.Element {
  return (
    <header class="page-head">
      {crumbs && crumbs.length > 0 && (
        <nav class="crumbs" aria-label={strings.breadcrumbs}>
          {crumbs.map(({ text, href }) => (
            <a key={href} href={href}>
              {text}
            </a>
          ))}
        </nav>
      )}
      <div class="page-title">
        <h1 tabIndex={-1}>{title}</h1>
        {marks !== undefined && <div class="marks">{marks}</div>}
        {actions !== undefined && <div class="actions">{actions}</div>}
      </div>
      {children !== undefined && <div class="page-line">{children}</div>}
    </header>
  );
}

/** A page section with an optional heading and action buttons. */
export function Section(props: {
  readonly title?: ComponentChildren;
  readonly actions?: ComponentChildren;
  readonly children: ComponentChildren;
  /** Gives the section its own background. */
  readonly card?: boolean;
}): JSX.Element {
  return (
    <section class={props.card ? 'section card' : 'section'}>
      {(props.title !== undefined || props.actions !== undefined) && (
        <div class="section-head">
          {props.title !== undefined && <h2>{props.title}</h2>}
          {props.actions !== undefined && <div class="actions">{props.actions}</div>}
        </div>
      )}
      {props.children}
    </section>
  );
}

/** One name and value in a description list. */
export type DescriptionItem = readonly [name: string, value: ComponentChildren];

/** A list of names and values. Entries without a value are omitted. */
export function DescriptionList({
  items,
}: {
  readonly items: readonly (DescriptionItem | undefined)[];
}): JSX.Element {
  return (
    <dl class="facts">
      {items.map(
        (fact) =>
          fact !== undefined &&
          fact[1] !== undefined &&
          fact[1] !== '' && (
            <div key={fact[0]}>
              <dt>{fact[0]}</dt>
              <dd>{fact[1]}</dd>
            </div>
          ),
      )}
    </dl>
  );
}

/** A prominent statistic with a label and an optional link. */
export function Statistic(props: {
  readonly value: ComponentChildren;
  readonly name: string;
  readonly href?: string;
  readonly children?: ComponentChildren;
}): JSX.Element {
  const inner = (
    <>
      <strong>{props.value}</strong>
      <span>{props.name}</span>
      {props.children}
    </>
  );
  return props.href === undefined ? (
    <div class="figure">{inner}</div>
  ) : (
    <a class="figure" href={props.href}>
      {inner}
    </a>
  );
}

/** One link in a tab bar, with an optional count. */
export interface Tab {
  readonly key: string;
  readonly text: string;
  readonly href: string;
  readonly count?: number | undefined;
}

/** A tab bar in which each tab links to its own URL. */
export function Tabs(props: {
  readonly label: string;
  readonly tabs: readonly Tab[];
  readonly current: string;
}): JSX.Element {
  const container = useRef<HTMLElement>(null);
  // Scroll the current tab into view on narrow screens.
  useLayoutEffect(() => {
    const chosen = container.current?.querySelector<HTMLElement>('[aria-current]');
    if (container.current && chosen) container.current.scrollLeft = chosen.offsetLeft - chosen.offsetWidth;
  }, [props.current]);
  return (
    <nav class="tabs" aria-label={props.label} ref={container}>
      {props.tabs.map(({ key, text, href, count }) => (
        <a key={key} href={href} aria-current={key === props.current ? 'page' : undefined}>
          {text}
          {count !== undefined && count > 0 && <span class="count">{count}</span>}
        </a>
      ))}
    </nav>
  );
}
