"""The source of the Grafana dashboards: one module per dashboard, and the code that they share."""
