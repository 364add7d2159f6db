__version__ = "0.22.2"
