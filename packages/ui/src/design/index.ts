// SPDX-License-Identifier: MPL-2.0
// The design system: generic components and formatting. Independent of the API, routing and the session.
// /ui/design shows every component.

export { Badge, StatusIcon, type Tone } from './badge.tsx';
export { Button, CopyButton, LinkButton } from './button.tsx';
export { type BarSegment, Meter, StackedBar } from './chart.tsx';
export type { ChartPeriod, Point } from './chart-scale.ts';
export { useClipped } from './clipped.tsx';
export { nowMs, updateServerTime, useNow } from './clock.ts';
export { Conflict } from './conflict.tsx';
export { ConfirmDialog, Dialog, RefetchContext } from './dialog.tsx';
export { Checkbox, Field, SearchField, SegmentedControl, Select, ValueField } from './field.tsx';
export * from './format.ts';
export { Icon, type IconName } from './icon.tsx';
export {
  type Breadcrumb,
  type DescriptionItem,
  DescriptionList,
  PageHeader,
  Section,
  Statistic,
  Tabs,
} from './layout.tsx';
export { Markdown } from './markdown.tsx';
export { EmptyState, Loading, Notice, showToast, Toasts } from './notice.tsx';
export { applyTheme, getPreference, setPreference, usePreference } from './preferences.ts';
export { type Column, Pager, type Sort, Table } from './table.tsx';
export { Time } from './time.tsx';
export { type ChartMark, TimeChart } from './time-chart.tsx';
