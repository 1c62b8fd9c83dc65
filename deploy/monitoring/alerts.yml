# Alert rules for Prometheus. What each means and what to do: docs/operating.md, under its name.
# The job that scrapes the daemon is called `delivery` here.
groups:
  - name: delivery
    rules:
      - alert: DeliveryDown
        expr: up{job="delivery"} == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: Nobody answers where the delivery daemon was
      - alert: DeliveryNotServing
        expr: deliveryd_serving == 0 unless deliveryd_standing_by == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: The daemon runs without the lease, or is degraded
      - alert: DeliveryShardUnserved
        expr: sum by (job, space) (deliveryd_shards_held_ratio) < 0.999
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: No daemon that is scraped has some shard
      - alert: DeliveryStandsStill
        expr: deliveryd_standstill_seconds > 120
        labels: { severity: critical }
        annotations:
          summary: In some shard posts wait and none is copied
      - alert: DeliveryPartDegraded
        expr: deliveryd_part_serving == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.part }} does not serve"
      - alert: DeliveryViewStale
        expr: deliveryd_view_age_seconds > 30
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.view }} is not proved current, so nothing is decided by it"
      - alert: DeliveryPostsLost
        # What a daemon finds at its start is counted before its first scrape, and is no increase.
        expr: increase(deliveryd_posts_evicted_total[15m]) > 0 or (deliveryd_posts_evicted_total > 0 and deliveryd_uptime_seconds < 900)
        labels: { severity: critical }
        annotations:
          summary: Posts left the channel stream before they were copied
      - alert: DeliveryMemberFull
        expr: deliveryd_members_full > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} members get no new copies: their part of the store is full"
      - alert: DeliveryCopiesRefused
        expr: increase(deliveryd_copies_over_limit_total[15m]) > 0 or (deliveryd_copies_over_limit_total > 0 and deliveryd_uptime_seconds < 900)
        labels: { severity: warning }
        annotations:
          summary: Posts were not stored for members that had no room
      - alert: DeliveryMentionsDropped
        expr: increase(deliveryd_mentions_total{outcome="over-budget"}[15m]) > 0 or (deliveryd_mentions_total{outcome="over-budget"} > 0 and ignoring (outcome) deliveryd_uptime_seconds < 900)
        labels: { severity: warning }
        annotations:
          summary: Mentions beyond the budget of their sender were not copied
      - alert: DeliveryDeadLetters
        expr: max without (instance) (deliveryd_dead_letter_oldest_seconds) > 3600
        labels: { severity: warning }
        annotations:
          summary: Dead letters wait for a person
      - alert: DeliveryPostsBuried
        expr: sum without (reason) (increase(deliveryd_posts_buried_total[15m])) > 0 or (sum without (reason) (deliveryd_posts_buried_total) > 0 and deliveryd_uptime_seconds < 900)
        labels: { severity: warning }
        annotations:
          summary: Malformed, forged or too large posts were put aside
      - alert: DeliveryTimersOverdue
        expr: deliveryd_timers_overdue > 0
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} timers are due and did not fire"
      - alert: DeliveryCredentialEnds
        # Renewed at 0.75, taken up unasked at 0.8; from 0.9 the daemon is degraded.
        expr: deliveryd_credential_spent_ratio > 5 / 6
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.credential }} is in the last sixth of its time and is not renewed"
      - alert: DeliveryRepairs
        expr: increase(deliveryd_repairs_total[15m]) > 10
        labels: { severity: warning }
        annotations:
          summary: Members stall again and again, and are repaired
      - alert: DeliveryMemoryGrows
        expr: deliveryd_process_resident_memory_bytes > 1e9
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: The daemon holds more than 1 GB
