# Alerts for early signs of an attack or a broken script. Check them with: promtool check rules security.rules.yml
groups:
  - name: nomad-security
    rules:
      - alert: NomadACLAuthFailure
        expr: rate(nomad_client_acl_auth_failure[5m]) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "High ACL authentication failure rate"
          description: "{{ $labels.instance }} gets tokens that are unknown or have expired: serai audit search -outcome denied"
      - alert: NomadJobSubmissionFailure
        expr: rate(nomad_client_job_register_failure[5m]) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "High job submission failure rate"
      - alert: SeraiPermissionDenied
        expr: sum by (instance, capability) (rate(nomad_acl_denied[5m])) > 0.1
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "Requests that need {{ $labels.capability }} are denied repeatedly"
      - alert: SeraiAuditLogFailing
        expr: increase(nomad_audit_failure[5m]) > 0
        labels:
          severity: critical
        annotations:
          summary: "Audit lines of {{ $labels.instance }} can't be written: calls may be refused"
      - alert: SeraiTokenExpiresSoon
        expr: nomad_acl_token_expires_soon > 0
        for: 1m
        labels:
          severity: info
        annotations:
          summary: "{{ $value }} tokens expire within a day"
      - alert: SeraiRateLimited
        expr: rate(nomad_http_rate_limited[5m]) > 0.1
        for: 5m
        labels:
          severity: info
        annotations:
          summary: "{{ $labels.instance }} returns 429: a caller exceeds limits.rate_per_token or limits.rate_per_address"
      - alert: SeraiCertificateExpires
        expr: nomad_agent_tls_cert_expiration_seconds < 3600
        labels:
          severity: critical
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires within an hour and was not renewed"
