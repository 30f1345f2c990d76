import wrapt


class Proxy(wrapt.ObjectProxy):
    """What a tracer puts around a connection. wrapt has these two methods itself from version 2 on."""

    def __aenter__(self):
        return self.__wrapped__.__aenter__()

    def __aexit__(self, *exception):
        return self.__wrapped__.__aexit__(*exception)
