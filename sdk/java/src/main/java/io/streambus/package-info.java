/**
 * The StreamBus client. Begin with {@link io.streambus.StreamBus}.
 *
 * <p>A refused or unanswered call fails with {@link io.streambus.StreamBusException}. A wrong
 * argument throws {@link java.lang.IllegalArgumentException}, and a closed object throws {@link
 * java.lang.IllegalStateException}. Warnings go to the {@link java.lang.System.Logger} named {@code
 * io.streambus}.
 */
@NullMarked
package io.streambus;

import org.jspecify.annotations.NullMarked;
