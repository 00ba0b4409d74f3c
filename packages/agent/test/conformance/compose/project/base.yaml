services:
  base: { environment: { BASE: inherited } }
