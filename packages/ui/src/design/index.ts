// SPDX-License-Identifier: MPL-2.0
// The design system: generic components and formatting. Independent of the API, routing and the session.
// /ui/design shows every component.

export { Badge, Shape, type Tone } from './badge.tsx';
export { Button, CopyButton, LinkButton } from './button.tsx';
export { LineChart, Meter, type Part, PartsBar, type Point } from './chart.tsx';
export { noteServerTime, nowMs, useNow } from './clock.ts';
export { Confirm, Dialog } from './dialog.tsx';
export { Check, Field, type Option, Segments, Select } from './field.tsx';
export * from './format.ts';
export { Icon, type IconName } from './icon.tsx';
export { type Crumb, type Fact, Facts, Figure, PageHead, Section, type Tab, Tabs } from './layout.tsx';
export { Empty, Loading, Messages, Notice, say } from './notice.tsx';
export { applyTheme, type Preferences, prefer, preference, usePreference } from './preferences.ts';
export { type Column, Pager, type Sort, Table } from './table.tsx';
export { Time } from './time.tsx';
