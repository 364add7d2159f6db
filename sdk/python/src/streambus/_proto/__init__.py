"""The code that `tasks.sh generate` writes."""
